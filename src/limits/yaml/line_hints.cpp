#include "yaml/line_hints.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/visible_text.hpp"
#include "yaml/odd_text.hpp"

namespace starling {
namespace {

constexpr std::string_view byte_order_mark = "\xEF\xBB\xBF";

int characters_in(std::string_view text) {
  int count = 0;
  for (std::size_t at = 0; at < text.size(); at += first_character(text.substr(at)).bytes) ++count;
  return count;
}

/// The position of a `*` where a value begins, as in `principal: *`; npos if there is none.
std::size_t bare_star(std::string_view line) {
  constexpr std::string_view before_values = ":,-[{";
  char last = ':';  // the last character that is not a space
  bool after_space = true;
  for (std::size_t at = 0; at < line.size(); ++at) {
    if (line[at] == '*' && after_space && before_values.contains(last)) return at;
    after_space = line[at] == ' ' || line[at] == '[' || line[at] == '{';
    if (line[at] != ' ') last = line[at];
  }
  return std::string_view::npos;
}

/// 3 for "requests: 10,000", where the comma ends the value; 0 if no number has a comma.
std::size_t digits_after_comma(std::string_view line) {
  constexpr std::string_view digits = "0123456789";
  for (std::size_t comma = line.find(','); comma != std::string_view::npos;
       comma = line.find(',', comma + 1)) {
    const std::size_t before = line.substr(0, comma).find_last_not_of(".$0123456789");
    const std::size_t after = std::min(line.find_first_not_of(digits, comma + 1), line.size());
    if (before != std::string_view::npos && before + 1 < comma && after > comma + 1 &&
        line.substr(0, before + 1).ends_with(": "))
      return after - comma - 1;
  }
  return 0;
}

/// What is wrong with a line wherever the parser stops.
std::string flaw_in(std::string_view line) {
  if (line.contains('\r')) return "lines end with a bare carriage return (CR): use LF";
  if (line.starts_with("```")) return "it has a Markdown code fence: delete it";
  if (const std::size_t begin = line.find("{{"); begin != std::string_view::npos &&
                                                 !line.substr(0, begin).ends_with('$') &&
                                                 line.find("}}", begin) != std::string_view::npos)
    return "it belongs to a template: render it first, for example with `helm template`";
  const std::size_t first = std::min(line.find_first_not_of(" \t"), line.size());
  if (const std::size_t tab = line.substr(0, first).find('\t'); tab != std::string_view::npos)
    return fmt::format("column {} has a tab, and YAML allows only spaces there", tab + 1);
  const std::string_view value = line.substr(0, line.find(" #"));
  for (std::size_t at = 0; at < value.size(); at += first_character(value.substr(at)).bytes)
    if (const std::string odd = odd_character(value.substr(at), at > first); !odd.empty())
      return fmt::format("column {} has {}, and YAML knows only ordinary spaces and quotes",
                         characters_in(value.substr(0, at)) + 1, odd);
  return {};
}

/// What is wrong with a line in which the parser has stopped.
std::string cause_in(std::string_view line, bool suspects_star) {
  if (std::string flaw = flaw_in(line); !flaw.empty()) return flaw;
  if (const std::size_t star = bare_star(line.substr(0, line.find(" #")));
      suspects_star && star != std::string_view::npos)
    return fmt::format("column {} has a `*` without quotes: write \"*\"",
                       characters_in(line.substr(0, star)) + 1);
  const std::size_t digits = digits_after_comma(line);
  if (digits == 3) return "write numbers without a comma, such as 10000";
  if (digits > 0) return "write decimals with a point instead of a comma, such as 25.50";
  return {};
}

}  // namespace

YamlLines::YamlLines(std::string_view text) : text_(text) {
  starts_.push_back(text.starts_with(byte_order_mark) ? byte_order_mark.size() : 0);
  for (std::size_t end = text.find('\n'); end != std::string_view::npos; end = text.find('\n', end + 1))
    starts_.push_back(end + 1);
}

std::string_view YamlLines::line(int number) const {
  const auto index = static_cast<std::size_t>(number) - 1;
  if (number < 1 || index >= starts_.size()) return {};
  const std::string_view rest = text_.substr(starts_[index]);
  std::string_view line = rest.substr(0, rest.find('\n'));
  if (line.ends_with('\r')) line.remove_suffix(1);
  return line;
}

int YamlLines::column(Place place) const {
  if (place.column <= 1) return place.column;
  const std::string_view before = line(place.line).substr(0, static_cast<std::size_t>(place.column) - 1);
  return place.column - static_cast<int>(before.size()) + characters_in(before);
}

std::string YamlLines::hint(const YamlError& error) const {
  const int number = starts_.size() == 1 && text_.contains('\r') ? 1 : error.place.line;
  // A line with an unknown key has been parsed, so a `*` in it is a valid alias.
  const bool suspects_star = !error.message.starts_with("rule: unknown key ");
  if (const std::string cause = cause_in(line(number), suspects_star); !cause.empty()) return "; " + cause;
  constexpr int lines_back_max = 50;
  const int last =
      error.message.starts_with(yaml_syntax_error) ? std::max(number - lines_back_max, 1) : number;
  for (int earlier = number - 1; earlier >= last; --earlier)
    if (const std::string flaw = flaw_in(line(earlier)); !flaw.empty())
      return fmt::format("; look at line {}: {}", earlier, flaw);
  return {};
}

}  // namespace starling
