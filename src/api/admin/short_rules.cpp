#include "admin/short_rules.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <span>

#include "base/amount_text.hpp"
#include "base/check.hpp"
#include "base/format.hpp"
#include "base/json_text.hpp"
#include "rules/duration_text.hpp"
#include "rules_file/calendar_reader.hpp"

namespace starling::admin {
namespace {

using Kind = RuntimeOverride::Kind;

std::string_view text_of(bool value) {
  return value ? "true" : "false";
}

void append_key(std::string& out, std::string_view key) {
  out.append(",\"").append(key).append("\":");
}

void append_text(std::string& out, std::string_view key, std::string_view value) {
  append_key(out, key);
  append_json_string(out, value);
}

void append_limits(std::string& out, const std::vector<Limit>& limits, LimitUnit unit) {
  out += '[';
  for (const Limit& limit : limits) {
    if (out.back() != '[') out += ',';
    fmt::format_to(std::back_inserter(out), R"({{"requests":{},"per":"{}")", limit.requests,
                   format_limit_window(limit.window_s));
    if (limit.burst > 0) append_text(out, "burst", format_amount(limit.burst, unit));
    if (limit.delay_ms > 0)
      append_text(out, "delay", format_duration(std::chrono::milliseconds(limit.delay_ms)));
    if (limit.kind() == LimitKind::calendar) {
      const Calendar& calendar = calendar_of(limit.calendar);
      if (const std::string day = starts_on_text(calendar); !day.empty()) append_text(out, "starts_on", day);
      append_text(out, "time_zone", calendar.time_zone);
    }
    if (unit != LimitUnit::requests)
      fmt::format_to(std::back_inserter(out), R"(,"amount":"{} {}")", format_amount(limit.requests, unit),
                     name(unit));
    out += '}';
  }
  out += ']';
}

void append_ban(std::string& out, const Rule& rule) {
  if (rule.ban_s.empty()) return;
  append_key(out, "ban");
  out += '[';
  for (const auto time_s : rule.ban_s) {
    if (out.back() != '[') out += ',';
    append_json_string(out, format_duration(std::chrono::seconds(time_s)));
  }
  out += ']';
}

void append_by(std::string& out, const Rule& rule) {
  if (!rule.by) return;
  append_key(out, "by");
  out += '[';
  for (const std::string& key : *rule.by) {
    if (out.back() != '[') out += ',';
    append_json_string(out, key);
  }
  out += ']';
}

void append_by_network(std::string& out, const Rule& rule) {
  if (!rule.by_network) return;
  const auto [ipv4, ipv6] = *rule.by_network;
  append_key(out, "by_network");
  out += '{';
  if (ipv4 > 0) fmt::format_to(std::back_inserter(out), R"("ipv4":{}{})", ipv4, ipv6 > 0 ? "," : "");
  if (ipv6 > 0) fmt::format_to(std::back_inserter(out), R"("ipv6":{})", ipv6);
  out += '}';
}

void append_match(std::string& out, const std::vector<Matcher>& match) {
  out += '{';
  for (const Matcher& matcher : match) {
    if (out.back() != '{') out += ',';
    append_json_string(out, matcher.key);
    out += ':';
    append_json_string(out, matcher.to_string());
  }
  out += '}';
}

/// Appends the limits of the override for the whole rule (null: none), and the number of overrides that name
/// the rule.
void append_runtime(std::string& out, std::span<const OverrideView* const> overrides, const Rule& rule) {
  const RuntimeOverride* whole = nullptr;
  for (const OverrideView* view : overrides)
    if (whole == nullptr && view->what.kind == Kind::limits && view->what.match.empty()) whole = &view->what;
  if (whole == nullptr || (whole->limits.empty() && !whole->unlimited))
    out += "null";
  else if (whole->unlimited)
    out += "\"unlimited\"";
  else
    append_limits(out, rule.with_bursts(whole->limits), rule.unit);
  std::size_t count = 0;
  for (const OverrideView* view : overrides) count += 1 + view->omitted;
  fmt::format_to(std::back_inserter(out), R"(,"live_count":{})", count);
}

}  // namespace

ShortRules::ShortRules(const RuleSet& set, const ShownValues& values) : text_("[") {
  places_.reserve(std::min(set.rules.size(), rules_max));
  for (const Rule& rule : set.rules) {
    if (places_.size() == rules_max) break;
    if (!places_.empty()) text_ += ',';
    append(set, rule, values);
  }
  text_ += ']';
  text_.shrink_to_fit();
}

std::size_t ShortRules::hidden_count(const RuleSet& set, const ShownValues& values) {
  std::size_t count = 0;
  for (const Rule& rule : std::span(set.rules).first(std::min(set.rules.size(), rules_max)))
    for (const Matcher& matcher : rule.match)
      for (const Matcher& choice : matcher.alternatives()) count += values.is_hidden(choice) ? 1 : 0;
  return count;
}

void ShortRules::append(const RuleSet& set, const Rule& rule, const ShownValues& values) {
  Places places;
  text_ += "{\"name\":";
  append_json_string(text_, rule.name);
  append_key(text_, "match");
  append_match(text_, values.of(rule.match));
  append_by(text_, rule);
  append_by_network(text_, rule);
  append_key(text_, "exact");
  text_ += text_of(rule.exact);
  append_key(text_, "limits");
  append_limits(text_, rule.limits, rule.unit);
  if (rule.at_once) fmt::format_to(std::back_inserter(text_), R"(,"at_once":{})", *rule.at_once);
  if (rule.queue_s > 0) append_text(text_, "queue", format_duration(std::chrono::seconds(rule.queue_s)));
  append_ban(text_, rule);
  append_key(text_, "unlimited");
  text_ += text_of(rule.unlimited);
  append_key(text_, "learning");
  places.learning_begin = text_.size();
  text_ += text_of(learning_of(set, rule, std::vector<RuntimeOverride>{}).learning);
  places.learning_end = text_.size();
  append_text(text_, "from", rule.from.empty() ? "built-in" : rule.from);
  append_key(text_, "live_limits");
  places.runtime_begin = text_.size();
  append_runtime(text_, {}, rule);
  places.runtime_end = text_.size();
  append_key(text_, "overrides_count");
  fmt::format_to(std::back_inserter(text_), "{}", rule.overrides.size());
  append_text(text_, "algorithm", name(rule.algorithm));
  append_text(text_, "admission", name(rule.admission));
  append_text(text_, "when_isolated", name(rule.when_isolated));
  append_text(text_, "when_full", name(rule.when_full));
  text_ += '}';
  places_.push_back(places);
}

std::string ShortRules::text_with(const std::vector<OverrideView>& overrides, const RuleSet& set) const {
  STARLING_CHECK(places_.size() == std::min(set.rules.size(), rules_max));
  const OverrideIndex index(overrides);
  const bool about_all = !index.about({}).empty();
  std::string out;
  out.reserve(text_.size() + 64 * overrides.size());
  std::size_t copied = 0;
  const auto copy_until = [&](std::size_t end) {
    out.append(text_, copied, end - copied);
    copied = end;
  };
  for (std::size_t i = 0; i < places_.size(); ++i) {
    const Rule& rule = set.rules[i];
    const auto about_it = index.about(rule.name);
    if (!about_all && about_it.empty()) continue;
    const Places& places = places_[i];
    copy_until(places.learning_begin);
    out += text_of(index.learning(set, rule).learning);
    copied = places.learning_end;
    copy_until(places.runtime_begin);
    append_runtime(out, about_it, rule);
    copied = places.runtime_end;
  }
  copy_until(text_.size());
  return out;
}

}  // namespace starling::admin
