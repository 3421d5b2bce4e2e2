#include "rules_file/match_reader.hpp"

#include "base/shown_text.hpp"
#include "rules_file/address_advice.hpp"

namespace starling {
namespace {

constexpr std::size_t key_bytes_max = 256;
constexpr std::size_t value_bytes_max = 1024;

}  // namespace

std::vector<Matcher> read_match(YamlReader& reader, const YamlNode& node, std::string_view what) {
  std::vector<Matcher> match;
  const std::size_t count = node.entries().size();
  if (node.is_map() && (count == 0 || count > match_keys_max)) {
    reader.error(node.place(),
                 fmt::format("{}: expected 1 to {} keys, found {}", what, match_keys_max, count));
    return match;
  }
  reader.read_entries(node, what, [&](const YamlEntry& entry) {
    const YamlNode& value = entry.value;
    const std::string_view key = reader.read_text(entry.key);
    const auto where = [&] { return fmt::format("{}: {}", what, shown(key)); };
    if (key.empty() || key.size() > key_bytes_max)
      return reader.expected(entry.key, fmt::format("{}: a key", what),
                             fmt::format("a text of 1 to {} bytes", key_bytes_max));
    if (!value.is_text())
      return reader.expected(value, where(), "a text, a pattern with `*`, or a network such as 10.0.0.0/8");
    const std::string_view text = reader.read_text(value);
    if (text.size() > value_bytes_max)
      return reader.expected(value, where(), fmt::format("a text of at most {} bytes", value_bytes_max));
    if (!reader.spend(value, key.size() + text.size())) return;
    match.push_back(Matcher::read(std::string(key), std::string(text)));
    if (const std::string advice = address_advice(match.back()); !advice.empty())
      reader.warn(value.place(), fmt::format("{}: {}", where(), advice));
  });
  std::sort(match.begin(), match.end(), [](const Matcher& a, const Matcher& b) { return a.key < b.key; });
  return match;
}

std::string identity(const std::vector<Matcher>& match) {
  std::string out;
  for (const Matcher& matcher : match)  // lengths first, so that different matches never give the same text
    out += fmt::format("{},{},{}:{}{}", static_cast<int>(matcher.kind), matcher.key.size(),
                       matcher.text.size(), matcher.key, matcher.text);
  return out;
}

}  // namespace starling
