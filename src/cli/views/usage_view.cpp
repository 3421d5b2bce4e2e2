#include "cli/views/usage_view.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <utility>

namespace starling::cli {
namespace {

constexpr std::array<std::string_view, 15> csv_columns{
    "rule", "principal", "key",      "per",       "begins", "ends",      "unit",       "amount",
    "used", "charged",   "refunded", "corrected", "limit",  "remaining", "limit_state"};
/// Longer names are cut in the table; the other formats show them whole.
constexpr std::size_t usage_name_columns_max = 60;

bool is_bare_in_csv(char c) {
  return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || c == 'T' || c == 'Z' || c == '.' || c == ':' ||
         c == '-';
}

std::string csv_line(const Json& row) {
  std::string line;
  for (const std::string_view column : csv_columns) {
    const Json& value = member_of(row, column);
    if (value.is_number_unsigned()) {
      line += fmt::format_int(value.get<std::uint64_t>()).c_str();
    } else if (value.is_number()) {
      line += value.dump();
    } else if (value.is_string()) {
      const auto& text = value.get_ref<const std::string&>();
      // Amounts and times stay bare, so that programs read them as such.
      const bool is_bare = column != "rule" && column != "principal" && !text.starts_with('-') &&
                           std::ranges::all_of(text, is_bare_in_csv);
      line += is_bare ? text : csv_text_cell(text);
    }
    line += column == csv_columns.back() ? '\n' : ',';
  }
  return line;
}

std::string usage_name_cell(const Json& row, bool wide) {
  std::string text = usage_name_of(row);
  if (wide || columns_of(text) <= usage_name_columns_max) return text;
  return cut_to_columns(text, usage_name_columns_max) + "...";
}

std::string usage_limit_cell(const Json& row) {
  const std::string state = text_of(row, "limit_state", "unknown");
  return state == "known" ? amount_of(row, "limit") : state;
}

}  // namespace

std::string csv_text_cell(std::string_view text) {
  std::string cell = "\"";
  // Where `;` separates cells, a spreadsheet does not take these quotes for the borders of one.
  bool may_begin_cell = true;
  for (const char c : printable(text)) {
    if (may_begin_cell && (c == '=' || c == '+' || c == '-' || c == '@')) cell += '\'';
    may_begin_cell = c == ';' || (may_begin_cell && (c == ' ' || c == '"'));
    if (c == '"') cell += c;
    cell += c;
  }
  return cell + '"';
}

UsageView::UsageView(std::string format, PieceWriter& out, std::size_t bytes_max)
    : format_(std::move(format)), out_(out), rows_(bytes_max) {
  layout_.measure(header());
}

void UsageView::add(const Json& page) {
  if (first_.empty())
    for (const char* key : {"node", "rule", "period", "per", "above", "at"})
      first_[key] = member_of(page, key);
  is_complete_ = is_complete_ && flag_of(page, "complete");
  for (const Json& gap : member_of(page, "incomplete"))
    if (std::find(gaps_.begin(), gaps_.end(), gap) == gaps_.end()) gaps_.push_back(gap);
  for (const Json& row : member_of(page, "rows")) {
    if (written_count_ == 0) {
      has_rows_ = true;
      if (!member_of(row, "principal").is_string()) ++unnamed_;
      if (member_of(row, "limit").is_null()) ++without_limit_;
      if (is_table()) layout_.measure(cells_of(row));
    }
    rows_.add(row);
  }
}

std::vector<std::string> UsageView::warnings() const {
  std::vector<std::string> lines;
  for (const Json& gap : gaps_) lines.push_back("the list is incomplete: " + text_of(gap, "text"));
  if (unnamed_ > 0)
    lines.push_back(fmt::format(
        "rows without a name: {}; either the names are still on their way, or the nodes that knew them "
        "have stopped without saving them (--state-names)",
        unnamed_));
  if (without_limit_ > 0 && !member_of(first_, "above").is_null())
    lines.push_back(fmt::format("rows whose limit is not known: {}; they are listed, but may be below {}%",
                                without_limit_, text_of(first_, "above")));
  return lines;
}

std::vector<std::string> UsageView::header() const {
  std::vector<std::string> header{"PRINCIPAL", "RULE", "PER", "BEGINS", "ENDS", "USED"};
  if (format_ == "wide") header.insert(header.end(), {"CHARGED", "REFUNDED", "KEY"});
  header.insert(header.end(), {"LIMIT", "REMAINING"});
  return header;
}

std::vector<std::string> UsageView::cells_of(const Json& row) const {
  const bool wide = format_ == "wide";
  std::vector<std::string> cells{
      usage_name_cell(row, wide),
      text_of(row, "rule"),
      text_of(row, "per"),
      text_of(row, "begins"),
      text_of(row, "ends"),
      text_of(row, "amount", text_of(row, "used")) + " " + text_of(row, "unit", "hits")};
  if (wide)
    cells.insert(cells.end(), {amount_of(row, "charged"), amount_of(row, "refunded"), text_of(row, "key")});
  cells.insert(cells.end(), {usage_limit_cell(row), amount_of(row, "remaining")});
  return cells;
}

std::string UsageView::beginning() const {
  if (is_table()) return layout_.line(header());
  if (format_ == "csv") return fmt::format("{}\n", fmt::join(csv_columns, ","));
  Json head = first_;
  head["complete"] = is_complete_;
  head["incomplete"] = gaps_;
  head["unnamed"] = unnamed_;
  if (format_ == "yaml") return render_yaml(head) + (has_rows_ ? "rows:\n" : "rows: []\n");
  const std::string text = render_json(head);
  return text.substr(0, text.rfind("\n}")) + ",\n  \"rows\": [";
}

std::string UsageView::line_of(const Json& row) const {
  if (is_table()) return layout_.line(cells_of(row));
  if (format_ == "csv") return csv_line(row);
  if (format_ == "yaml") return render_yaml(Json::array({row}));
  std::string line = (written_count_ == 0 ? "\n    " : ",\n    ") + render_json(row, -1);
  line.pop_back();  // the line end follows the comma
  return line;
}

std::string UsageView::ending() const {
  if (!is_table()) return format_ == "json" ? "\n  ]\n}\n" : "";
  return fmt::format("{} {} of the {} period, as seen by {}{}\n", written_count_,
                     written_count_ == 1 ? "row" : "rows", text_of(first_, "period"), text_of(first_, "node"),
                     is_complete_ ? "" : "; the list is incomplete");
}

bool UsageView::write() {
  if (written_count_ == 0) out_.add(beginning());
  const bool has_more = rows_.take([this](const Json& row) {
    const bool is_written = out_.add(line_of(row));
    ++written_count_;
    return is_written;
  });
  if (!has_more) out_.add(ending());
  return has_more;
}

}  // namespace starling::cli
