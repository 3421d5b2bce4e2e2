/// The header of an address list that is a table, and the column of the addresses.
///
/// A header adds no block, so it must not be a mistyped entry or a server's error message. It therefore names
/// addresses, or is several plain words with separators. The first row shows which column has the addresses,
/// whatever the language of the header.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/lists/list_entry.hpp"

namespace starling::cli {

/// True for `prefix`, `Mask bits`, `subnet_mask` and the like.
bool names_prefix_length(std::string_view name);

class ListHeader {
 public:
  /// Nothing if the line is no header.
  static std::optional<ListHeader> read(std::string_view line);

  /// True if a column has a usual name, such as `ip`. Only then is it a header without rows below it.
  bool is_certain() const;
  /// True for a line that may be a row, although it begins as a comment does.
  bool has_address_in_later_cell(std::string_view line) const;
  bool has_empty_first_cell(std::string_view line) const { return line.starts_with(separator_); }
  /// Error: what was expected.
  std::expected<AddressRange, std::string> read_row(std::string_view line);

 private:
  /// Takes the first column with an address, and prefers one whose name says so.
  void find_columns(std::string_view row);
  /// The entry of a row without a second column. Refuses it if an ignored column has its length or end.
  std::expected<AddressRange, std::string> read_single(std::string_view line, std::string_view rest) const;

  char separator_ = ' ';
  std::vector<std::string> names_;     // in lower case
  std::optional<std::size_t> column_;  // of the addresses
  // A second column may complete the entry.
  NextColumn second_ = NextColumn::other;
  std::size_t second_column_ = 0;
  // These are named like prefix lengths or last addresses, but the first row has none. They may hold names.
  std::vector<std::size_t> ignored_columns_;
  bool lacks_extent_ = false;  // a single address begins a range or network of an unknown size
};

}  // namespace starling::cli
