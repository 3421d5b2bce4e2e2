#include "rules_file/match_reader.hpp"

#include "base/secret_keys.hpp"
#include "base/shown_text.hpp"
#include "rules_file/address_advice.hpp"
#include "rules_file/pattern_advice.hpp"

namespace starling {
namespace {

constexpr std::size_t key_bytes_max = 256;
constexpr std::size_t value_bytes_max = 1024;
constexpr std::size_t choices_max = 10'000;

/// YAML takes `key=value`, `key:value` and `key value` for one text. The error about it reaches the log.
std::string with_hidden_value(std::string_view text) {
  const std::size_t separator = text.find_first_of(":= ");
  const std::size_t start = separator == std::string_view::npos ? 0 : separator + 1;
  const std::string_view key = text.substr(0, start == 0 ? 0 : separator);
  const std::string_view value = text.substr(start);
  if (value.starts_with('/') || !may_be_credential(key, value)) return std::string(text);
  return std::string(text.substr(0, start)) + Fingerprint::of(value).text();
}

/// Reports a match whose key and value have run together, and returns true if there is one.
bool refuse_joined_pair(YamlReader& reader, const YamlNode& node, std::string_view what) {
  if (node.is_text()) {
    reader.error(node.place(), fmt::format("{}: expected a map, found {}", what,
                                           in_quotes(with_hidden_value(node.text()))));
    return true;
  }
  for (const YamlEntry& entry : node.entries()) {
    if (!entry.value.is_nothing() || entry.name().find_first_of(":= ") == std::string_view::npos) continue;
    reader.error(entry.place(), fmt::format("{}: {}: expected a value, found nothing; write `key: value`",
                                            what, shown(with_hidden_value(entry.name()))));
    return true;
  }
  return false;
}

}  // namespace

std::vector<Matcher> read_match(YamlReader& reader, const YamlNode& node, std::string_view what,
                                const Rule& rule) {
  std::vector<Matcher> match;
  const std::size_t count = node.entries().size();
  if (node.is_map() && (count == 0 || count > match_keys_max)) {
    reader.error(node.place(),
                 fmt::format("{}: expected 1 to {} keys, found {}", what, match_keys_max, count));
    return match;
  }
  if (refuse_joined_pair(reader, node, what)) return match;
  reader.read_entries(node, what, [&](const YamlEntry& entry) {
    const YamlNode& value = entry.value;
    const std::string_view key = reader.read_text(entry.key);
    const auto where = [&] { return fmt::format("{}: {}", what, shown(key)); };
    if (key.empty() || key.size() > key_bytes_max)
      return reader.expected(entry.key, fmt::format("{}: a key", what),
                             fmt::format("a text of 1 to {} bytes", key_bytes_max));
    if (value.is_list() && (value.items().empty() || value.items().size() > choices_max))
      return reader.error(value.place(), fmt::format("{}: expected 1 to {} values, found {}", where(),
                                                     choices_max, value.items().size()));
    std::vector<Matcher> choices;
    for (const YamlNode& item : value.is_list() ? value.items() : std::span(&value, 1)) {
      if (!item.is_text())
        return reader.expected(item, where(), "a text, a pattern with `*`, or a network such as 10.0.0.0/8");
      const std::string_view text = reader.read_text(item);
      if (text.size() > value_bytes_max)
        return reader.expected(item, where(), fmt::format("a text of at most {} bytes", value_bytes_max));
      if (!reader.spend(item, key.size() + text.size())) return;
      Matcher& choice = choices.emplace_back(Matcher::read(std::string(key), std::string(text)));
      choice.ignores_case = rule.ignores_case(key);
      for (const std::string& advice : {address_advice(choice), pattern_advice(choice)})
        if (!advice.empty()) reader.warn(item.place(), fmt::format("{}: {}", where(), advice));
      if (choice.ignores_case) choice = choice.in_lower_case();
    }
    match.push_back(value.is_list() ? Matcher::list_of(std::move(choices)) : std::move(choices.front()));
    match.back().ignores_case = rule.ignores_case(key);
  });
  std::sort(match.begin(), match.end(), [](const Matcher& a, const Matcher& b) { return a.key < b.key; });
  return match;
}

std::vector<std::vector<Matcher>> read_matches(YamlReader& reader, const YamlNode& node,
                                               std::string_view what, const Rule& rule) {
  const std::vector<Matcher> listed = read_match(reader, node, what, rule);
  std::size_t count = 1;
  for (const Matcher& matcher : listed)
    count = std::min(count * matcher.alternatives().size(), choices_max + 1);
  if (count > choices_max) {
    reader.error(node.place(),
                 fmt::format("{}: expected at most {} combinations of values, found more; use a pattern",
                             what, choices_max));
    return {};
  }
  std::vector<std::vector<Matcher>> matches(count);
  for (std::size_t i = 0; i < count; ++i) {
    std::size_t rest = i;
    for (const Matcher& matcher : listed) {
      const auto choices = matcher.alternatives();
      const Matcher& choice = matches[i].emplace_back(choices[rest % choices.size()]);
      rest /= choices.size();
      if (i > 0 && !reader.spend(node, choice.key.size() + choice.text.size())) return {};
    }
  }
  return matches;
}

std::string identity(const std::vector<Matcher>& match) {
  std::string out;
  for (const Matcher& matcher : match)  // lengths first, so that different matches never give the same text
    out += fmt::format("{},{},{}:{}{}", static_cast<int>(matcher.kind), matcher.key.size(),
                       matcher.text.size(), matcher.key, matcher.text);
  return out;
}

}  // namespace starling
