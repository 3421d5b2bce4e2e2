/// Makes external text safe to display on a terminal or in a log: characters that are invisible, that control
/// a terminal or that change the writing direction are written as escapes.
///
/// Terminals execute control characters: C0, DEL and C1. UTF-8 encodes C1 with two bytes, but an 8-bit
/// terminal reads it from one, so bytes that are not UTF-8 are escaped too. Characters that change the
/// writing direction can make a text look like another one. Characters without a width can make two callers
/// look the same.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/utf8.hpp"

namespace starling {

/// False if it must be escaped.
bool is_harmless(const Character& character);
bool is_harmless(std::string_view text);

/// Appends `text`. Characters that are not harmless become escapes such as `\n`, `\t`, `\u202e` or
/// `\U000e0001`, and bytes that are not UTF-8 become `\xff`. Backslashes in `text` are not escaped.
void append_visible(std::string& out, std::string_view text);

/// Appends `text` as a JSON string in which the same characters are escaped. A JSON parser returns the
/// original text, except for U+FFFD in place of bytes that are not UTF-8.
void append_visible_json_string(std::string& out, std::string_view text);

}  // namespace starling
