#include "base/visible_text.hpp"

#include <array>
#include <iterator>

#include "base/code_points.hpp"
#include "base/format.hpp"
#include "base/json_text.hpp"

namespace starling {
namespace {

/// Spaces that look like ordinary ones, soft hyphen, joiners and fillers without a width, marks that change
/// the writing direction, line and paragraph separators, invisible operators, byte order marks, tags.
constexpr std::array disturbing = std::to_array<CodePoints>({{0xA0, 0xA0},
                                                             {0xAD, 0xAD},
                                                             {0x34F, 0x34F},
                                                             {0x61C, 0x61C},
                                                             {0x115F, 0x1160},
                                                             {0x1680, 0x1680},
                                                             {0x180E, 0x180E},
                                                             {0x2000, 0x200F},
                                                             {0x2028, 0x202F},
                                                             {0x205F, 0x206F},
                                                             {0x3164, 0x3164},
                                                             {0xFEFF, 0xFEFF},
                                                             {0xFFA0, 0xFFA0},
                                                             {0xFFF9, 0xFFFB},
                                                             {0xE0000, 0xE0FFF}});

bool is_printable_ascii(char c) {
  return c >= ' ' && c <= '~';
}

/// Splits `text`: calls `harmless` with each longest harmless part, and `other` with each other character.
template <class Harmless, class Other>
void for_each_part(std::string_view text, Harmless harmless, Other other) {
  std::size_t begin = 0;
  std::size_t at = 0;
  while (at < text.size() && is_printable_ascii(text[at])) ++at;
  while (at < text.size()) {
    const Character character = first_character(text.substr(at));
    if (!is_harmless(character)) {
      if (begin < at) harmless(text.substr(begin, at - begin));
      other(character);
      begin = at + character.bytes;
    }
    at += character.bytes;
  }
  if (begin < at) harmless(text.substr(begin));
}

void append_escape(std::string& out, const Character& character) {
  const std::uint32_t code = character.code;
  if (!character.is_utf8)
    fmt::format_to(std::back_inserter(out), "\\x{:02x}", code);
  else if (code == '\n' || code == '\r' || code == '\t')
    out += code == '\n' ? "\\n" : code == '\r' ? "\\r" : "\\t";
  else if (code < 0x10000)
    fmt::format_to(std::back_inserter(out), "\\u{:04x}", code);
  else
    fmt::format_to(std::back_inserter(out), "\\U{:08x}", code);
}

}  // namespace

bool is_harmless(const Character& character) {
  const std::uint32_t code = character.code;
  const bool is_control = code < 0x20 || (code >= 0x7F && code < 0xA0);
  return character.is_utf8 && !is_control && !is_in(disturbing, code);
}

bool is_harmless(std::string_view text) {
  bool has_other = false;
  for_each_part(
      text, [](std::string_view) {}, [&](const Character&) { has_other = true; });
  return !has_other;
}

void append_visible(std::string& out, std::string_view text) {
  for_each_part(
      text, [&](std::string_view part) { out += part; },
      [&](const Character& character) { append_escape(out, character); });
}

void append_visible_json_string(std::string& out, std::string_view text) {
  const auto within_quotes = [&](std::string_view part) {
    const std::size_t begin = out.size();
    append_json_string(out, part);
    out.pop_back();
    out.erase(begin, 1);
  };
  out += '"';
  for_each_part(text, within_quotes, [&](const Character& character) {
    const std::uint32_t code = character.code;
    if (!character.is_utf8) {
      out += "\xEF\xBF\xBD";
    } else if (code >= 0x10000) {
      const std::uint32_t rest = code - 0x10000;
      fmt::format_to(std::back_inserter(out), "\\u{:04x}\\u{:04x}", 0xD800 + (rest >> 10U),
                     0xDC00 + (rest & 0x3FFU));
    } else {
      append_escape(out, character);
    }
  });
  out += '"';
}

}  // namespace starling
