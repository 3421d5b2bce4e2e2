/// Reads the address, network or range at the start of a line of an address list.
///
/// Further columns are ignored, unless they could belong to the entry. The hard case is a second address:
/// `a,b` may be a range or two entries, and a wrong guess blocks far too much or too little. It is a range if
/// a header says so, or if both make exactly one network, as in DShield's list. Otherwise it is refused.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

#include "cli/lists/address_set.hpp"

namespace starling::cli {

/// What a header says about the column behind the address.
enum class NextColumn : std::uint8_t { other, last_address, prefix_length };

/// Error: what was expected.
std::expected<AddressRange, std::string> read_list_entry(std::string_view text,
                                                         NextColumn next = NextColumn::other);

/// Removes the next word from `rest`, with the spaces, quotes and separators before it. Empty at the end of
/// the line and at a comment.
std::string_view take_list_word(std::string_view& rest);

/// True for an address, and for a word that is probably a mistyped one.
bool resembles_address(std::string_view word);

}  // namespace starling::cli
