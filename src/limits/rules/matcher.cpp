#include "rules/matcher.hpp"

#include <algorithm>
#include <cstring>
#include <utility>

namespace starling {
namespace {

std::string with_single_stars(std::string_view written) {
  std::string text;
  text.reserve(written.size());
  for (const char c : written)
    if (c != '*' || !text.ends_with('*')) text += c;
  return text;
}

/// Removes the first `part` and everything before it from `value`; false if `value` does not contain it. Uses
/// memmem, because that is linear and `std::string_view::find` is not.
bool skip_past(std::string_view part, std::string_view& value) {
  const void* found = memmem(value.data(), value.size(), part.data(), part.size());
  if (found == nullptr) return false;
  const auto before = static_cast<std::size_t>(static_cast<const char*>(found) - value.data());
  value.remove_prefix(before + part.size());
  return true;
}

/// `pattern` contains a `*`. A text between two `*` is matched at its first occurrence. That leaves the most
/// characters for the rest of the pattern, so no backtracking is needed.
bool fits_pattern(std::string_view pattern, std::string_view value) {
  const std::string_view head = pattern.substr(0, pattern.find('*'));
  const std::string_view tail = pattern.substr(pattern.rfind('*') + 1);
  if (value.size() < head.size() + tail.size() || !value.starts_with(head) || !value.ends_with(tail))
    return false;
  value = value.substr(head.size(), value.size() - head.size() - tail.size());
  pattern = pattern.substr(head.size() + 1, pattern.size() - head.size() - tail.size() - 1);
  while (!pattern.empty()) {  // "b*c*" of "a*b*c*d"
    const std::size_t star = pattern.find('*');
    if (!skip_past(pattern.substr(0, star), value)) return false;
    pattern.remove_prefix(star + 1);
  }
  return true;
}

/// The text with which all matching values end.
std::string_view tail_of(const Matcher& matcher) {
  const std::string_view text = matcher.text;
  if (matcher.kind == Matcher::Kind::equal) return text;
  return matcher.kind == Matcher::Kind::pattern ? text.substr(text.rfind('*') + 1) : std::string_view();
}

bool one_begins_other(std::string_view a, std::string_view b) {
  return a.starts_with(b) || b.starts_with(a);
}

bool one_ends_other(std::string_view a, std::string_view b) {
  return a.ends_with(b) || b.ends_with(a);
}

}  // namespace

Matcher Matcher::read(std::string key, std::string written) {
  Matcher matcher{.key = std::move(key), .kind = Kind::equal, .text = std::move(written)};
  std::string& text = matcher.text;
  if (!text.contains('*')) {
    matcher.network = Network::parse(text);
    if (matcher.network) matcher.kind = Kind::network;
    return matcher;
  }
  text = with_single_stars(text);
  if (text.find('*') + 1 != text.size()) {
    matcher.kind = Kind::pattern;
    return matcher;
  }
  text.pop_back();
  matcher.kind = text.empty() ? Kind::any : Kind::prefix;
  return matcher;
}

Matcher Matcher::list_of(std::vector<Matcher> choices) {
  Matcher list{.key = choices.front().key, .kind = Kind::list, .text = "["};
  for (const Matcher& choice : choices)
    list.text.append(&choice == choices.data() ? "" : ", ").append(choice.to_string());
  list.text += ']';
  list.choices = Choices(std::move(choices));
  return list;
}

Matcher Matcher::in_lower_case() const {
  Matcher lower = *this;
  if (!names_fingerprint()) lower.text = lower_case(text);
  if (kind != Kind::list) return lower;
  std::vector<Matcher> all(choices.all().begin(), choices.all().end());
  for (Matcher& choice : all) choice.text = lower_case(choice.text);
  lower.choices = Choices(std::move(all));
  return lower;
}

std::string Matcher::to_string() const {
  return kind == Kind::any || kind == Kind::prefix ? text + "*" : text;
}

bool Matcher::matches_in_lower_case(std::string_view value) const {
  return has_capitals(value) ? matches_as_it_is(lower_case(value)) : matches_as_it_is(value);
}

bool Matcher::matches_pattern(std::string_view value) const {
  return fits_pattern(text, value);
}

bool Matcher::matches_network(std::string_view value) const {
  if (value == text || is_only_text) return value == text;
  const auto address = Address::parse(value);
  return address && network && network->contains(Network::of(*address, Network::bits_max));
}

std::string_view Matcher::head() const {
  if (kind == Kind::network || kind == Kind::list) return {};
  return kind == Kind::pattern ? std::string_view(text).substr(0, text.find('*')) : text;
}

bool Matcher::overlaps(const Matcher& other) const {
  if (kind == Kind::list)
    return std::ranges::any_of(choices.all(), [&](const Matcher& choice) { return choice.overlaps(other); });
  if (names_fingerprint() || other.names_fingerprint())
    return kind != other.kind || Fingerprint::meant_by(text) == Fingerprint::meant_by(other.text);
  if (kind == Kind::equal) return other.matches(text);
  if (other.kind == Kind::equal) return matches(other.text);
  if (network && other.network) return network->contains(*other.network) || other.network->contains(*network);
  if (network || other.network) return true;  // some address may fit the pattern
  return one_begins_other(head(), other.head()) && one_ends_other(tail_of(*this), tail_of(other));
}

bool Matcher::covers(const Matcher& other) const {
  if (kind == Kind::any) return true;
  if (other.kind == Kind::list)
    return std::ranges::all_of(other.choices.all(), [&](const Matcher& choice) { return covers(choice); });
  if (other.names_fingerprint()) return kind == Kind::equal && overlaps(other);
  if (other.kind == Kind::equal) return matches(other.text);
  if (kind == Kind::equal) return false;
  if (network || other.network) return network && other.network && network->contains(*other.network);
  // A `*` in the other pattern stands for any text, so only a `*` in this one can match it.
  return fits_pattern(to_string(), other.to_string());
}

}  // namespace starling
