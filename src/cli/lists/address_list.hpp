/// Reads a list of IP addresses, as it is published or as people save it.
///
/// After an optional header, each line is blank, a comment, known metadata or an entry. Any other line
/// refuses the whole list. Otherwise an error page would be a list without entries, and lift all blocks.
#pragma once

#include <cstddef>
#include <expected>
#include <string>
#include <vector>

#include "cli/lists/address_set.hpp"

namespace starling::cli {

struct AddressList {
  std::vector<AddressRange> entries;
  std::size_t header_line = 0;  ///< 0: it has none
};

struct ListOptions {
  bool allows_empty = false;  ///< a text without even a comment
  bool allows_all = false;    ///< an entry /0
};

/// The error is one line, and begins with "line N: ".
std::expected<AddressList, std::string> read_address_list(std::string text, ListOptions options);

}  // namespace starling::cli
