/// Compares words that people type in any case, such as `USD` and `Monday`.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>

namespace starling {

// Only ASCII letters have a case here, whatever the locale.

std::string lower_case(std::string_view text);
bool same_word(std::string_view a, std::string_view b);
/// Inline, because each check under `ignore_case` asks it.
constexpr bool has_capitals(std::string_view text) {
  return std::ranges::any_of(text, [](char c) { return c >= 'A' && c <= 'Z'; });
}

}  // namespace starling
