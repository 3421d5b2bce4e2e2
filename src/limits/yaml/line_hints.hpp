/// Finds the cause of an error in the lines of a YAML file that the parser's message does not name.
///
/// The parser reports what it expected next, far from what people did: they pressed Tab, copied the text from
/// a web page, or wrote `*` without quotes.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "yaml/yaml_tree.hpp"

namespace starling {

/// The lines of a text.
class YamlLines {
 public:
  explicit YamlLines(std::string_view text);

  /// Without its end; empty if there is no such line. Lines count from 1.
  std::string_view line(int number) const;
  /// The column of a place in characters. The parser counts bytes.
  int column(Place place) const;
  /// What to change, as a further part of the message of an error: "; column 1 has a tab ...". If the text is
  /// no YAML, the cause can be in an earlier line. Empty if there is nothing to see.
  std::string hint(const YamlError& error) const;

 private:
  std::string_view text_;
  std::vector<std::size_t> starts_;
};

}  // namespace starling
