#include "base/surrogates.hpp"

#include <fmt/format.h>

#include <charconv>
#include <cstdint>

namespace starling {
namespace {

/// The code unit of a `\uXXXX` at the beginning of `text`; 0 if there is none.
std::uint32_t escaped_unit(std::string_view text) {
  std::uint32_t unit = 0;
  if (text.size() >= 6 && text.starts_with("\\u"))
    std::from_chars(text.data() + 2, text.data() + 6, unit, 16);
  return unit;
}

}  // namespace

std::string with_joined_surrogates(std::string_view text) {
  std::string joined;
  while (!text.empty()) {
    const std::uint32_t high = escaped_unit(text) - 0xD800;
    const std::uint32_t low = high < 0x400 ? escaped_unit(text.substr(6)) - 0xDC00 : 0x400;
    if (low < 0x400) {
      joined += fmt::format("\\U{:08X}", 0x10000 + (high << 10U) + low);
      text.remove_prefix(12);
    } else {
      const std::string_view next = text.substr(0, text.front() == '\\' ? 2 : 1);
      joined += next;
      text.remove_prefix(next.size());
    }
  }
  return joined;
}

}  // namespace starling
