/// Reads external text as UTF-8, by utf8proc.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace starling {

struct Character {
  std::uint32_t code = 0;
  std::size_t bytes = 1;
  bool is_utf8 = false;
};

/// The first character of `text`, which must not be empty. A byte that is not UTF-8 is a character of its
/// own. Overlong forms, surrogates and code points above U+10FFFF are not UTF-8.
Character first_character(std::string_view text);

/// Length in bytes of the first character of `text`, or 0 if it is not UTF-8.
inline std::size_t utf8_bytes(std::string_view text) {
  if (text.empty()) return 0;
  if (static_cast<unsigned char>(text.front()) < 0x80) return 1;
  const Character character = first_character(text);
  return character.is_utf8 ? character.bytes : 0;
}

/// The number of columns that a terminal gives this character.
std::size_t columns_of(const Character& character);

}  // namespace starling
