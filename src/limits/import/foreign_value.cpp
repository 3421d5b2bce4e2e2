#include "import/foreign_value.hpp"

#include <fmt/format.h>

#include <charconv>
#include <cmath>
#include <system_error>

namespace starling {
namespace {

void expected(const YamlNode& node, std::string_view what, std::string_view wanted, ImportReport& report) {
  report.error(node.place(), fmt::format("{}: expected {}, found {}{}", what, wanted, node.found(),
                                         variable_advice(node.text())));
}

template <class Number, class... Base>
std::optional<Number> parse(std::string_view text, Base... base) {
  Number number{};
  const auto [end, code] = std::from_chars(text.data(), text.data() + text.size(), number, base...);
  if (code != std::errc{} || end != text.data() + text.size()) return std::nullopt;
  return number;
}

/// The base of a number without quotes, as YAML 1.1 tells it from its beginning, which is removed.
int take_base(std::string_view& text) {
  const auto starts = [&](std::string_view prefix) {
    if (!text.starts_with(prefix)) return false;
    text.remove_prefix(prefix.size());
    return true;
  };
  if (starts("0x") || starts("0X")) return 16;
  if (starts("0b") || starts("0B")) return 2;
  if (starts("0o") || starts("0O")) return 8;
  // 0100 is 64, but 0800 is no octal number, so readers take it for 800.
  return text.size() > 1 && text.front() == '0' && text.find_first_of("89") == std::string_view::npos ? 8
                                                                                                      : 10;
}

std::optional<Hits> parse_whole(const YamlNode& node) {
  if (node.is_quoted()) return parse<Hits>(node.text());
  std::string text(node.text());
  std::erase(text, '_');  // 10_000
  std::string_view digits = text;
  if (digits.starts_with('+')) digits.remove_prefix(1);
  const int base = take_base(digits);
  return parse<Hits>(digits, base);
}

/// Also reads numbers such as 1e3 and 2.5.
std::optional<double> parse_number(const YamlNode& node) {
  if (const auto whole = parse_whole(node)) return static_cast<double>(*whole);
  const auto number = parse<double>(node.text());
  return number && std::isfinite(*number) && *number >= 0 ? number : std::nullopt;
}

}  // namespace

std::string_view variable_advice(std::string_view text) {
  if (!text.contains("${{")) return {};
  return ", a variable of decK; `deck file render --populate-env-vars` puts in the values";
}

std::optional<bool> read_foreign_bool(const YamlNode& node, std::string_view what, ImportReport& report) {
  std::string lower(node.text());
  for (char& c : lower)
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c + ('a' - 'A'));
  for (const std::string_view yes : {"true", "yes", "y", "on"})
    if (node.is_text() && lower == yes) return true;
  for (const std::string_view no : {"false", "no", "n", "off"})
    if (node.is_text() && lower == no) return false;
  expected(node, what, "true or false", report);
  return std::nullopt;
}

std::optional<Hits> read_foreign_number(const YamlNode& node, std::string_view what, Hits max,
                                        ImportReport& report) {
  const auto number = parse_number(node);
  if (number && std::floor(*number) == *number && *number <= static_cast<double>(max))
    return static_cast<Hits>(*number);
  expected(node, what, fmt::format("a whole number from 0 to {}", max), report);
  return std::nullopt;
}

std::optional<Hits> read_foreign_number_up(const YamlNode& node, std::string_view what, Hits max,
                                           ImportReport& report) {
  const auto number = parse_number(node);
  if (number && std::ceil(*number) <= static_cast<double>(max)) {
    const double whole = std::ceil(*number);
    if (whole != *number)
      report.remark(node.place(), fmt::format("{}: {} allows as many requests as {:.0f}, so it is rounded up",
                                              what, node.text(), whole));
    return static_cast<Hits>(whole);
  }
  expected(node, what, fmt::format("a number from 0 to {}", max), report);
  return std::nullopt;
}

}  // namespace starling
