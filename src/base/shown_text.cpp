#include "base/shown_text.hpp"

#include "base/visible_text.hpp"

namespace starling {

std::string shown(std::string_view text) {
  if (text.size() <= shown_bytes_max && is_harmless(text)) return std::string(text);
  // An escape is up to six times as long as its byte.
  constexpr std::size_t escaped_bytes_max = 2 * shown_bytes_max;
  std::string out;
  std::size_t end = 0;
  while (end < text.size() && out.size() < escaped_bytes_max) {
    const std::size_t bytes = first_character(text.substr(end)).bytes;
    if (end + bytes > shown_bytes_max) break;
    append_visible(out, text.substr(end, bytes));
    end += bytes;
  }
  if (end < text.size()) out += "...";
  return out;
}

std::string in_quotes(std::string_view text) {
  return '"' + shown(text) + '"';
}

}  // namespace starling
