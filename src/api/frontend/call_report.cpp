#include "frontend/call_report.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/amount_text.hpp"
#include "base/shown_text.hpp"

namespace starling {
namespace {

bool is_missing(std::string_view value) {
  return value.empty() || value == "-";
}

/// Returns the problem; empty if there is none.
std::string read_cost(std::string_view key, std::string_view value, CallReport& report) {
  CallCost cost{.unit = parse_unit(key), .is_refund = value.starts_with('-')};
  if (key != "hits" && !cost.unit)
    return fmt::format(
        "expected {}, `hits` or a unit such as `tokens` or `usd`, found {}; the lease names the caller and "
        "its limits",
        lease_name, in_quotes(key));
  if (is_missing(value)) return {};
  const LimitUnit unit = cost.unit.value_or(LimitUnit::requests);
  const auto hits = parse_amount(value.substr(cost.is_refund ? 1 : 0), unit);
  if (!hits || *hits > hits_per_request_max)
    return fmt::format("{}: expected {} of at most {}, found {}", key,
                       hits_per(unit) > 1 ? "an amount of money such as 0.0042," : "a whole number",
                       format_amount(hits_per_request_max, unit), in_quotes(value));
  cost.hits = *hits;
  for (const CallCost& other : report.request().costs)
    if (other.unit == cost.unit)
      return fmt::format("{}: expected one amount, found a second one, {}", key, in_quotes(value));
  report.costs[report.costs_count++] = cost;
  return {};
}

/// "tokens, usd".
std::string units_of(const CallReport& report) {
  std::string text;
  for (const CallCost& cost : report.request().costs)
    text.append(text.empty() ? "" : ", ").append(cost.unit ? name(*cost.unit) : "hits");
  return text;
}

}  // namespace

void read_call_report(std::string_view key, std::string_view value, CallReport& report) {
  if (key == lease_name)
    report.lease = is_missing(value) ? std::string_view() : value;
  else if (std::string problem = read_cost(key, value, report); report.problem.empty())
    report.problem = std::move(problem);
}

ReportOutcome outcome_of(const CallReport& report, const Decision& decision) {
  if (decision.lease_end == LeaseEnd::unknown)
    return {400, fmt::format(
                     "{}: expected a lease of this cluster, the header Starling-Lease of a check, found {}",
                     lease_name, in_quotes(report.lease))};
  if (!report.problem.empty())
    return {400, report.problem +
                     (decision.lease_end == LeaseEnd::ended ? "; the call has ended without it" : "")};
  if (decision.lease_end == LeaseEnd::repeated) return {200, "not counted: this lease has come back before"};
  switch (decision.uncounted) {
    case Uncounted::none:
      break;
    case Uncounted::no_limit:
      if (report.costs_count > 1)
        return {200, fmt::format("not all counted: the call lacks a limit for at least one of {}",
                                 units_of(report))};
      return {200, fmt::format("not counted: the call has no limit that takes this amount in {}",
                               units_of(report))};
    case Uncounted::other_unit:
      if (decision.lease_end == LeaseEnd::ended && report.costs[0].is_refund)
        return {400, fmt::format("not given back: expected the unit of a rule with `lease`, `at_once` or "
                                 "`expected_cost`, found {}; report it without the lease",
                                 units_of(report))};
      return {400, fmt::format("not counted: expected a cost in the unit of the caller's limits, found {}; "
                               "`starling rules` shows the units",
                               units_of(report))};
    case Uncounted::late:
      return {400, "not given back: expected the report within twice the `lease` of the rule; raise it"};
    case Uncounted::full:
      return {507, "not counted in all limits: the table of counters is full; raise --max-counters"};
    case Uncounted::too_much:
      return {507,
              "not counted in all limits: at most 1.8e14 hits can be given back in one window; charge lower "
              "estimates"};
  }
  return {};
}

CallReport find_call_report(std::string_view line) {
  // Before it there may be text of the client, such as the path of its request.
  const std::size_t begin = line.rfind(lease_name);
  if (begin == std::string_view::npos)
    return {.problem = fmt::format("expected {}=... in the line, found {}", lease_name, in_quotes(line))};
  std::string_view rest = line.substr(begin);
  rest = rest.substr(0, std::min(rest.find_first_of(std::string_view(" \t\r\n\"\0", 6)), rest.size()));
  CallReport report;
  while (!rest.empty()) {
    const std::string_view part = rest.substr(0, rest.find('&'));
    rest.remove_prefix(std::min(part.size() + 1, rest.size()));
    const std::size_t equals = std::min(part.find('='), part.size());
    read_call_report(part.substr(0, equals), part.substr(std::min(equals + 1, part.size())), report);
  }
  return report;
}

}  // namespace starling
