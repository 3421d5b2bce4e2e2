/// Compares words that people type in any case, such as `USD` and `Monday`.
#pragma once

#include <algorithm>
#include <string_view>

namespace starling {

/// Only ASCII letters have a case here, whatever the locale.
constexpr bool same_word(std::string_view a, std::string_view b) {
  const auto small = [](char c) { return c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c; };
  return std::equal(a.begin(), a.end(), b.begin(), b.end(),
                    [&](char x, char y) { return small(x) == small(y); });
}

}  // namespace starling
