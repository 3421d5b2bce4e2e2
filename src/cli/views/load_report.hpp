/// Collects what `starling override load` or `block load` has changed, and prints it.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cli/terminal/output.hpp"

namespace starling::cli {

class LoadReport {
 public:
  LoadReport(Format format, bool is_dry_run) : format_(format), is_dry_run_(is_dry_run) {}

  /// What comes first: lines before a table, or members of a document.
  void set_introduction(std::string lines, Json members);
  /// The results of which it needs more documents.
  Json wanted_details();
  /// A row of the step `set` (`admin/load_steps.hpp`).
  void add(std::string_view row);
  void add_unchanged(std::size_t count) { counts_["unchanged"] += count; }
  void write(PieceWriter& out);

 private:
  struct Warning {
    std::string first_caller;
    std::size_t count = 0;
  };
  bool wants(const std::string& result);
  void write_table(PieceWriter& out);

  Format format_;
  bool is_dry_run_;
  std::string first_lines_;
  Json first_members_ = Json::object();
  std::map<std::string, std::size_t> counts_;  // by result
  std::vector<std::string> changes_;           // as JSON text
  std::map<std::string, Warning> warnings_;
  std::size_t more_warnings_count_ = 0;
};

}  // namespace starling::cli
