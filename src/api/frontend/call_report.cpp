#include "frontend/call_report.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/amount_text.hpp"
#include "base/shown_text.hpp"

namespace starling {
namespace {

constexpr std::uint64_t cost_hits_max = 0xFFFF'FFFF;

bool is_missing(std::string_view value) {
  return value.empty() || value == "-";
}

tl::unexpected<std::string> refuse_report(std::string_view key, std::string_view expected,
                                          std::string_view found) {
  return tl::unexpected(fmt::format("{}: expected {}, found {}", key, expected, in_quotes(found)));
}

}  // namespace

tl::expected<void, std::string> read_call_report(std::string_view key, std::string_view value,
                                                 CallReport& report) {
  if (key == lease_name) {
    report.lease = is_missing(value) ? std::string_view() : value;
    return {};
  }
  const auto unit = parse_unit(key);
  if (key != "hits" && !unit)
    return tl::unexpected(
        fmt::format("expected {}, `hits` or a unit such as `tokens` or `usd`, found {}; the lease names the "
                    "caller and its limits",
                    lease_name, in_quotes(key)));
  if (is_missing(value)) return {};
  CallCost cost{.is_refund = value.starts_with('-')};
  if (key != "hits") cost.unit = unit;
  const auto hits =
      parse_amount(value.substr(cost.is_refund ? 1 : 0), cost.unit.value_or(LimitUnit::requests));
  if (!hits || *hits > cost_hits_max)
    return refuse_report(key,
                         cost.unit && hits_per(*cost.unit) > 1 ? "an amount of money such as 0.0042"
                                                               : "a whole number of at most 4294967295",
                         value);
  cost.hits = *hits;
  if (report.costs_count < report.costs.size()) report.costs[report.costs_count++] = cost;
  return {};
}

tl::expected<CallReport, std::string> find_call_report(std::string_view line) {
  // Before it there may be text of the client, such as the path of its request.
  const std::size_t begin = line.rfind(lease_name);
  if (begin == std::string_view::npos)
    return tl::unexpected(fmt::format("expected {}=... in the line, found {}", lease_name, in_quotes(line)));
  std::string_view rest = line.substr(begin);
  rest = rest.substr(0, std::min(rest.find_first_of(std::string_view(" \t\r\n\"\0", 6)), rest.size()));
  CallReport report;
  while (!rest.empty()) {
    const std::string_view part = rest.substr(0, rest.find('&'));
    rest.remove_prefix(std::min(part.size() + 1, rest.size()));
    const std::size_t equals = std::min(part.find('='), part.size());
    if (const auto read =
            read_call_report(part.substr(0, equals), part.substr(std::min(equals + 1, part.size())), report);
        !read)
      return tl::unexpected(read.error());
  }
  return report;
}

}  // namespace starling
