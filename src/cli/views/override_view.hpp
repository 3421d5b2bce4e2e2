/// Renders runtime overrides as a table, and the effect of a new one as a sentence. Pure functions of the
/// JSON, as in views.hpp.
#pragma once

#include <string>
#include <string_view>

#include "cli/terminal/output.hpp"

namespace starling::cli {

/// A list of overrides in any format. It keeps them as text, because a JSON tree takes many times the memory.
class OverrideListView {
 public:
  explicit OverrideListView(Format format) : format_(format) {}

  void add(const Json& entry);
  void write(PieceWriter& out, const Paint& paint);

 private:
  void write_table(PieceWriter& out, const Paint& paint);

  Format format_;
  TableLayout layout_;
  std::vector<std::string> entries_;
};

std::string render_overrides(const Json& document, bool wide, const Paint& paint = {});

/// "rule login allows principal=alice 2000 per 10s, for 1h (until 2026-05-04T12:00:00Z)". `expires` is the
/// value of --expires: "1h", or empty.
std::string what_holds(const Json& entry, std::string_view expires);
/// A line for each override that a new one has replaced or covers.
std::string what_was_before(const Json& entry);
/// The lines for the answer to a deletion. `done` is the first of them if no override is left.
std::string what_is_deleted(const Json& answer, const std::string& done);

/// The callers of an override, as commands take them; "-" for all.
std::string who_of(const Json& entry);
/// A line of the table of `override load`.
std::vector<std::string> change_cells(const Json& entry);
/// " (customer=c1)", for an error about an entry of a file; empty if it has no match. Secrets are hidden.
std::string caller_in_file(const Json& entry);

}  // namespace starling::cli
