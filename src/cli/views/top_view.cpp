#include "cli/views/top_view.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <cmath>
#include <set>

#include "rules/duration_text.hpp"

namespace starling::cli {
namespace {

/// Longer principals are cut in the table; the other formats show them whole.
constexpr std::size_t principal_columns_max = 60;

std::string principal_cell(const Json& row, bool wide) {
  const Json& principal = member_of(row, "principal");
  if (!principal.is_string()) return "#" + text_of(row, "key");
  std::string text = principal.get<std::string>();
  if (text.empty()) return "(all)";
  if (wide) return text;
  text = printable(text);
  return columns_of(text) <= principal_columns_max ? text
                                                   : cut_to_columns(text, principal_columns_max) + "...";
}

std::string rule_cell(const Json& row) {
  return member_of(row, "rule") == Json("") ? "(request)" : text_of(row, "rule");
}

bool lacks_limit(const Json& row) {
  return member_of(row, "principal").is_string() && member_of(row, "limit").is_null();
}

bool has_last_seen_limit(const Json& row) {
  return flag_of(row, "limit_last_seen");
}

std::string limit_of(const Json& row) {
  if (lacks_limit(row))
    return "?/" +
           text_of(row, "per", format_limit_window(static_cast<std::uint32_t>(number_of(row, "window_s"))));
  if (number_of(row, "window_s", 1) == 0) return text_of(row, "limit") + " at once";
  if (row.contains("rate"))
    return fmt::format("{}/{} (burst {})", amount_of(row, "rate", true), text_of(row, "per"),
                       amount_of(row, "limit"));
  const std::string window = format_limit_window(static_cast<std::uint32_t>(number_of(row, "window_s")));
  const bool has_shrunk = row.contains("shrunk_to") && number_of(row, "shrunk_to") < number_of(row, "limit");
  return fmt::format("{}/{}{}", amount_of(row, "limit", true), window,
                     has_shrunk ? fmt::format(" (now {})", amount_of(row, "shrunk_to")) : "");
}

std::string usage_of(const Json& row) {
  if (number_of(row, "banned_for_s") > 0) return "banned";
  const Json& usage = member_of(row, "usage");
  if (!usage.is_number()) return "-";
  const double percent = 100 * usage.get<double>();
  return percent < 1e9 ? fmt::format("{:.0f}%", std::floor(percent)) : "-";
}

std::string denied_cell(const Json& row) {
  if (number_of(row, "learned_here") == 0) return text_of(row, "denied_here");
  return fmt::format("{} ({} without learning)", text_of(row, "denied_here"),
                     number_of(row, "denied_here") + number_of(row, "learned_here"));
}

constexpr std::size_t usage_column = 4;

/// Marks callers that are at their limit or near it.
Hue hue_of_usage(std::string_view usage) {
  if (usage == "banned") return Hue::bad;
  constexpr int near_percent = 80;
  int percent = 0;
  std::from_chars(usage.data(), usage.data() + usage.size(),
                  percent);  // too large for `int`: see `is_huge`
  const bool is_huge = usage.size() > 5;
  return is_huge || percent >= 100 ? Hue::bad : percent >= near_percent ? Hue::warning : Hue::plain;
}

std::string shares_of(const Json& row) {
  std::string out;
  const Json& shares = member_of(row, "shares");
  for (const Json& share : shares)
    out += fmt::format("{}{} {}", out.empty() ? "" : ", ", text_of(share, "node", text_of(share, "origin")),
                       text_of(share, "hits"));
  const std::int64_t more = number_of(row, "nodes") - static_cast<std::int64_t>(shares.size());
  if (more > 0) out += fmt::format(" and {} more", more);
  return out.empty() ? "-" : out;
}

std::string unfinished_scan_note(const Json& document) {
  const std::int64_t age_ms = number_of(document, "age_ms");
  if (age_ms == 0) return "the node has not read its whole table yet: run this again, or use --watch\n";
  return fmt::format(
      "the table is large: these callers were chosen {} s ago, and have their present counts\n",
      (age_ms + 500) / 1000);
}

}  // namespace

Json joined_top(std::span<const Json> lists, std::size_t rows_max) {
  Json rows = Json::array();
  std::set<std::string> keys;
  // A public list blocks many callers once each. They must not hide those whom limits deny.
  for (const std::size_t blocked_max : {std::size_t{3}, rows_max}) {
    std::size_t blocked_count = 0;
    for (const Json& list : lists)
      for (const Json& row : member_of(list, "rows")) {
        const bool is_blocked = text_of(row, "rule") == "block" && number_of(row, "limit") == 0;
        if (is_blocked && ++blocked_count > blocked_max) continue;
        if (rows.size() < rows_max && keys.insert(text_of(row, "key")).second) rows.push_back(row);
      }
  }
  Json document = lists.back();
  document["by"] = "denials and usage";
  document["rows"] = std::move(rows);
  return document;
}

std::string render_top(const Json& document, bool wide, const Paint& paint) {
  if (flag_of(document, "rule_unknown"))
    return fmt::format("this node has no rule named \"{}\"; `starling rules` lists them\n",
                       text_of(document, "rule"));
  std::vector<std::string> header{"PRINCIPAL", "RULE", "LIMIT", "USED", "USAGE", "DENIED(HERE)"};
  if (wide) header.insert(header.end(), {"LEARNED(HERE)", "EXCEEDED(HERE)", "KEY", "SHARES"});
  std::vector<std::vector<std::string>> rows;
  for (const Json& row : member_of(document, "rows")) {
    std::vector<std::string> cells{
        principal_cell(row, wide), rule_cell(row), (has_last_seen_limit(row) ? "~" : "") + limit_of(row),
        amount_of(row, "used"),    usage_of(row),  wide ? text_of(row, "denied_here") : denied_cell(row)};
    if (wide)
      cells.insert(cells.end(), {text_of(row, "learned_here"), text_of(row, "exceeded_here"),
                                 text_of(row, "key"), shares_of(row)});
    rows.push_back(std::move(cells));
  }
  const std::string by = text_of(document, "by");
  const std::string node = text_of(document, "node");
  const auto hue_of = [](std::size_t column, std::string_view cell) {
    return column == usage_column ? hue_of_usage(cell) : Hue::plain;
  };
  std::string out = render_table(header, rows, paint, hue_of);
  // A blocked caller has a row, but no counter.
  const auto count = std::max<std::int64_t>(number_of(document, "scanned"), std::ssize(rows));
  out += fmt::format("showing {} of {} counters in the current windows, sorted by {}, as seen by {}",
                     rows.size(), count, by == "denied" ? "denials" : by, node);
  if (document.contains("decisions_per_s"))
    out += fmt::format("; that node makes {} decisions/s, {}/s denied", text_of(document, "decisions_per_s"),
                       text_of(document, "denied_per_s"));
  out += '\n';
  const std::int64_t unnamed = number_of(document, "unnamed");
  if (!flag_of(document, "complete")) out += unfinished_scan_note(document);
  if (const Json& all = member_of(document, "rows"); std::any_of(all.begin(), all.end(), lacks_limit))
    out += "?: this node does not know the caller's current limit; see `starling counters show`\n";
  if (const Json& all = member_of(document, "rows"); std::any_of(all.begin(), all.end(), has_last_seen_limit))
    out +=
        "~: the limit depends on the request; this is the last one that this node has seen for the caller\n";
  if (unnamed > 0)
    out +=
        fmt::format("{} without a name: the nodes that know it are gone or have not answered yet\n", unnamed);
  return out;
}

}  // namespace starling::cli
