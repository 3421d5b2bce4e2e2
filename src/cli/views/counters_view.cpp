#include "cli/views/counters_view.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "base/amount_text.hpp"
#include "cli/views/rules_view.hpp"

namespace starling::cli {
namespace {

std::string amount_in(const Json& counter, std::int64_t hits) {
  return format_amount(static_cast<Hits>(hits),
                       parse_unit(text_of(counter, "unit")).value_or(LimitUnit::requests));
}

/// "800 charged - 500 refunded + 100 held"; empty if there are only charges.
std::string parts_of(const Json& counter) {
  std::string text;
  for (const auto& [hits, word] : {std::pair(-number_of(counter, "refunded"), "refunded"),
                                   std::pair(number_of(counter, "corrected"), "corrected"),
                                   std::pair(number_of(counter, "slid_in"), "slid in"),
                                   std::pair(number_of(counter, "held"), "held by running calls")})
    if (hits != 0)
      text += fmt::format(" {} {} {}", hits < 0 ? '-' : '+', amount_in(counter, std::abs(hits)), word);
  return text.empty() ? text
                      : fmt::format("{} charged{}", amount_in(counter, number_of(counter, "charged")), text);
}

/// "alice-1 40, alice-2 2, nodes that are gone 5".
std::string nodes_of(const Json& counter) {
  const auto amount = [&](std::int64_t hits) { return amount_in(counter, hits); };
  std::string text;
  std::int64_t gone = 0;
  for (const Json& component : member_of(counter, "components")) {
    const std::int64_t hits = number_of(component, "hits");
    if (!member_of(component, "node").is_string())
      gone += hits;
    else if (hits > 0)
      text += fmt::format("{}{} {}", text.empty() ? "" : ", ", text_of(component, "node"), amount(hits));
  }
  if (gone > 0) text += fmt::format("{}nodes that are gone {}", text.empty() ? "" : ", ", amount(gone));
  return text.empty() ? "-" : text;
}

std::string reset_of(const Json& counter) {
  const std::int64_t ms = number_of(counter, "reset_ms");
  return ms <= 0 ? "over" : render_age(ms);
}

}  // namespace

std::string render_counters(const Json& document, const Paint& paint) {
  std::vector<std::vector<std::string>> rows;
  bool has_parts = false;
  for (const Json& counter : member_of(document, "counters")) {
    const std::int64_t used =
        number_of(counter, "used") + number_of(counter, "slid_in") + number_of(counter, "held");
    const std::string rate =
        counter.contains("rate") ? fmt::format("bucket, {} per ", amount_of(counter, "rate")) : "";
    rows.push_back({text_of(counter, "rule"), rate + text_of(counter, "per"),
                    fmt::format("{} of {}", amount_in(counter, used),
                                flag_of(counter, "limit_unknown") ? "?" : amount_of(counter, "limit")),
                    text_of(counter, "unit"), reset_of(counter), nodes_of(counter), parts_of(counter)});
    has_parts = has_parts || !rows.back().back().empty();
  }
  for (const Json& calls : member_of(document, "at_once"))
    rows.push_back({text_of(calls, "rule"), "at once",
                    fmt::format("{} of {}", number_of(calls, "running"), number_of(calls, "limit")), "calls",
                    "-", "-", ""});
  if (rows.empty()) return "nothing is counted for this caller\n";
  if (has_parts)
    return render_table({"RULE", "PER", "USED", "UNIT", "ENDS IN", "COUNTED BY", "MADE OF"}, rows, paint);
  for (auto& row : rows) row.pop_back();
  return render_table({"RULE", "PER", "USED", "UNIT", "ENDS IN", "COUNTED BY"}, rows, paint);
}

std::string render_corrections(const Json& document, const Paint& paint) {
  std::vector<std::vector<std::string>> rows;
  for (const Json& each : member_of(document, "corrections")) {
    std::string windows;
    for (const Json& per : member_of(each, "per"))
      if (per.is_string())
        windows.append(windows.empty() ? "" : ",").append(printable(per.get<std::string>()));
    rows.push_back({text_of(each, "rule"), match_text(member_of(each, "match")),
                    fmt::format("{} {}", text_of(each, "amount"), text_of(each, "unit")),
                    text_of(each, "set_by"), text_of(each, "set_on"), text_of(each, "set_at"), windows});
  }
  if (rows.empty()) return "no count was set by hand in the current windows\n";
  return render_table({"RULE", "WHO", "SET TO", "SET BY", "SET ON", "SET AT", "PER"}, rows, paint);
}

}  // namespace starling::cli
