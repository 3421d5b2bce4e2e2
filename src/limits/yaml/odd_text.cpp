#include "yaml/odd_text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdint>

#include "base/code_points.hpp"
#include "base/shown_text.hpp"
#include "base/visible_text.hpp"

namespace starling {
namespace {

constexpr std::array spaces = std::to_array<CodePoints>(
    {{0xA0, 0xA0}, {0x1680, 0x1680}, {0x2000, 0x200A}, {0x202F, 0x202F}, {0x205F, 0x205F}, {0x3000, 0x3000}});
constexpr std::array quotes =
    std::to_array<CodePoints>({{0xAB, 0xAB}, {0xBB, 0xBB}, {0x2018, 0x201F}, {0x2039, 0x203A}});

/// Soft hyphen, characters without a width, marks that change the writing direction, byte order mark.
constexpr std::array invisible = std::to_array<CodePoints>(
    {{0xAD, 0xAD}, {0x200B, 0x200F}, {0x202A, 0x202E}, {0x2060, 0x2064}, {0xFEFF, 0xFEFF}});

bool is_odd_space(const Character& character) {
  return character.is_utf8 && (is_in(spaces, character.code) || is_in(invisible, character.code));
}

bool is_quote(const Character& character) {
  return character.is_utf8 && is_in(quotes, character.code);
}

/// Within a text some of these are usual: Japanese has a wide space, and scripts such as Persian need
/// joiners.
bool is_odd_within(const Character& character) {
  constexpr std::uint32_t non_joiner = 0x200C;
  constexpr std::uint32_t joiner = 0x200D;
  constexpr std::uint32_t wide_space = 0x3000;
  return is_odd_space(character) && character.code != non_joiner && character.code != joiner &&
         character.code != wide_space;
}

/// `text` must not be empty.
Character last_character(std::string_view text) {
  std::size_t at = text.size() - 1;
  while (at > 0 && text.size() - at < 4 && (static_cast<unsigned char>(text[at]) & 0xC0U) == 0x80U) --at;
  const Character character = first_character(text.substr(at));
  return character.bytes == text.size() - at ? character : first_character(text.substr(text.size() - 1));
}

std::string_view trimmed(std::string_view text) {
  const auto is_blank = [](const Character& character) {
    return character.code == ' ' || character.code == '\t' || is_odd_space(character);
  };
  while (!text.empty() && is_blank(first_character(text))) text.remove_prefix(first_character(text).bytes);
  while (!text.empty() && is_blank(last_character(text))) text.remove_suffix(last_character(text).bytes);
  return text;
}

bool is_ascii(std::string_view text) {
  return std::all_of(text.begin(), text.end(), [](char c) { return static_cast<signed char>(c) >= 0; });
}

std::string_view name_of(std::uint32_t code) {
  switch (code) {
    case 0xA0:
      return "a no-break space";
    case 0xAD:
      return "a soft hyphen";
    case 0x200B:
      return "a zero width space";
    case 0x202F:
      return "a narrow no-break space";
    case 0x3000:
      return "a wide space";
    case 0xFEFF:
      return "a byte order mark";
    default:
      return is_in(quotes, code)   ? "a typographic quote"
             : is_in(spaces, code) ? "a typographic space"
                                   : "an invisible character";
  }
}

std::string named(const Character& character) {
  return fmt::format("{} (U+{:04X})", name_of(character.code), character.code);
}

/// The first character for which `is_odd` holds, with its name; empty if there is none.
template <class IsOdd>
std::string first_named(std::string_view text, const IsOdd& is_odd) {
  for (std::size_t at = 0; at < text.size();) {
    const Character character = first_character(text.substr(at));
    if (is_odd(character)) return named(character);
    at += character.bytes;
  }
  return {};
}

/// Latin-1 and Windows' code page 1252 agree on the letters from 0xC0.
std::string in_code_page(std::uint32_t byte) {
  if (byte < 0xC0) return {};
  return fmt::format(" (which is {}{} in Windows' code page 1252)", static_cast<char>(0xC0U | byte >> 6U),
                     static_cast<char>(0x80U | (byte & 0x3FU)));
}

}  // namespace

std::string_view as_meant(const YamlNode& node) {
  const std::string_view text = node.text();
  if (node.is_quoted() || is_ascii(text)) return text;
  const std::string_view inner = trimmed(text);
  if (inner.empty()) return text;
  const Character first = first_character(inner);
  const Character last = last_character(inner);
  if (inner.size() <= first.bytes + last.bytes || !is_quote(first) || !is_quote(last)) return inner;
  const std::string_view quoted = trimmed(inner.substr(first.bytes, inner.size() - first.bytes - last.bytes));
  return quoted.empty() ? text : quoted;
}

std::string advice_on(const YamlNode& node) {
  const std::string_view text = node.text();
  if (is_ascii(text)) return {};
  const std::string_view meant = as_meant(node);
  if (meant.size() == text.size()) return advice_on(text);
  const auto is_left_out = [](const Character& c) { return is_odd_space(c) || is_quote(c); };
  return fmt::format("read as {}, without {} around it; YAML knows only ordinary spaces and quotes",
                     in_quotes(meant), first_named(text, is_left_out));
}

std::string advice_on(std::string_view text) {
  if (is_ascii(text)) return {};
  for (std::size_t at = 0; at < text.size();) {
    const Character character = first_character(text.substr(at));
    if (!character.is_utf8)
      return fmt::format(
          "expected UTF-8, found the byte 0x{:02x}{} in {}, which fits only requests with the "
          "same byte; save the file as UTF-8",
          character.code, in_code_page(character.code), in_quotes(text));
    at += character.bytes;
  }
  if (const std::string odd = first_named(text, is_odd_within); !odd.empty())
    return fmt::format("{} has {}, which is a part of it; delete it if that is not meant", in_quotes(text),
                       odd);
  if (is_quote(first_character(text)) && is_quote(last_character(text)))
    return fmt::format("the typographic quotes are a part of {}; write ordinary ones if that is not meant",
                       in_quotes(text));
  return {};
}

std::string odd_character(std::string_view text, bool within) {
  if (text.empty()) return {};
  const Character character = first_character(text);
  const bool is_odd = within ? is_odd_within(character) : is_odd_space(character);
  return is_odd || is_quote(character) ? named(character) : std::string();
}

}  // namespace starling
