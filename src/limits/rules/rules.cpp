#include "rules/rules.hpp"

#include <algorithm>

#include "counter/window.hpp"

namespace starling {

std::uint32_t Rule::window_s_smallest() const {
  std::uint32_t smallest = window_s_max;
  for (const Limit& limit : limits) smallest = std::min(smallest, limit.window_s);
  for (const Override& other : overrides)
    for (const Limit& limit : other.limits) smallest = std::min(smallest, limit.window_s);
  return smallest;
}

CalendarId Rule::calendar_for(Period period) const {
  const auto find = [&](const std::vector<Limit>& among) {
    const auto found = std::find_if(among.begin(), among.end(), [&](const Limit& limit) {
      return limit.kind() == LimitKind::calendar && calendar_of(limit.calendar).period == period;
    });
    return found == among.end() ? no_calendar : found->calendar;
  };
  CalendarId found = find(limits);
  for (auto other = overrides.begin(); found == no_calendar && other != overrides.end(); ++other)
    found = find(other->limits);
  return found;
}

RuleSet RuleSet::built_in() {
  RuleSet set;
  set.rules.push_back(Rule{.name = "per-principal",
                           .match = {Matcher{.key = "principal", .kind = Matcher::Kind::any, .text = ""}},
                           .limits = {Limit{.requests = 100, .window_s = 10}}});
  return set;
}

std::uint32_t RuleSet::window_s_smallest() const {
  std::uint32_t smallest = window_s_max;
  for (const Rule& rule : rules) smallest = std::min(smallest, rule.window_s_smallest());
  return smallest;
}

void add_to_counted_path(std::string& path, std::string_view key) {
  path += '.';
  for (const char c : key) {
    if (c == '.' || c == '\\') path += '\\';
    path += c;
  }
}

}  // namespace starling
