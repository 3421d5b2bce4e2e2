#include "cli/views/load_report.hpp"

#include <fmt/format.h>

#include <array>
#include <utility>

#include "admin/load_steps.hpp"
#include "cli/client/asking.hpp"
#include "cli/views/override_view.hpp"

namespace starling::cli {
namespace {

/// Of each result, so that many additions hide no deletion.
constexpr std::size_t load_rows_max = 20;
constexpr std::array listed_results{"added", "changed", "deleted", "kept"};

}  // namespace

void LoadReport::set_introduction(std::string lines, Json members) {
  first_lines_ = std::move(lines);
  first_members_ = std::move(members);
}

bool LoadReport::wants(const std::string& result) {
  return format_ != Format::table || counts_[result] < load_rows_max;
}

Json LoadReport::wanted_details() {
  Json results = Json::array();
  for (const char* result : listed_results)
    if (wants(result)) results.push_back(result);
  return results;
}

void LoadReport::add(std::string_view row) {
  const std::string_view subject = admin::take_field(row);
  const std::string result(admin::take_field(row));
  const std::string note(admin::take_field(row));
  if (!row.empty() && wants(result) && parse_shallow_json(std::string(row)).is_object())
    changes_.emplace_back(row);
  ++counts_[result];
  if (note.empty()) return;
  if (format_ == Format::table && warnings_.size() == load_rows_max && !warnings_.contains(note))
    ++more_warnings_count_;
  else if (Warning& warning = warnings_[note]; ++warning.count == 1)
    warning.first_caller = who_of(Json::parse(subject));
}

void LoadReport::write(PieceWriter& out) {
  if (format_ == Format::table || format_ == Format::wide) return write_table(out);
  Json head = first_members_;
  head["dry_run"] = is_dry_run_;
  for (const char* result : {"added", "changed", "deleted", "unchanged", "kept"})
    head[result] = counts_[result];
  if (counts_["not_reached"] > 0) head["not_reached"] = counts_["not_reached"];
  write_with_list(std::move(head), "changes", changes_, format_, out);
}

void LoadReport::write_table(PieceWriter& out) {
  out.add(first_lines_);
  const std::vector<std::string> header{"CHANGE", "RULE", "WHO", "WAS", "NOW"};
  TableLayout layout;
  layout.measure(header);
  for (const std::string& change : changes_) layout.measure(change_cells(Json::parse(change)));
  if (!changes_.empty()) out.add(layout.line(header));
  for (const std::string& change : changes_) out.add(layout.line(change_cells(Json::parse(change))));
  std::size_t count = 0;
  for (const char* result : listed_results) count += counts_[result];
  if (changes_.size() < count)
    out.add(fmt::format("and {} more; -o wide shows all\n", count - changes_.size()));
  for (const auto& [note, warning] : warnings_)
    out.add(fmt::format("warning for {}{}: {}\n", warning.first_caller,
                        warning.count > 1 ? fmt::format(" and {} more", warning.count - 1) : "",
                        printable(note)));
  if (more_warnings_count_ > 0)
    out.add(fmt::format("and {} more warnings; -o wide shows all\n", more_warnings_count_));
  out.add(fmt::format("{} added, {} changed, {} deleted, {} unchanged{}{}\n", counts_["added"],
                      counts_["changed"], counts_["deleted"], counts_["unchanged"],
                      counts_["kept"] > 0 ? fmt::format(", {} kept", counts_["kept"]) : "",
                      is_dry_run_ ? " (dry run: nothing is applied)" : ""));
}

}  // namespace starling::cli
