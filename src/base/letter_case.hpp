/// Compares words that people type in any case, such as `USD` and `Monday`.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>

namespace starling {

/// Only ASCII letters have a case here, whatever the locale.
constexpr char lower_case(char c) {
  return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
}
inline std::string lower_case(std::string_view text) {
  std::string lower(text);
  for (char& c : lower) c = lower_case(c);
  return lower;
}
constexpr bool has_capitals(std::string_view text) {
  return std::any_of(text.begin(), text.end(), [](char c) { return c != lower_case(c); });
}

constexpr bool same_word(std::string_view a, std::string_view b) {
  return std::equal(a.begin(), a.end(), b.begin(), b.end(),
                    [](char x, char y) { return lower_case(x) == lower_case(y); });
}

}  // namespace starling
