#include "node/sent_rules.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/shown_text.hpp"
#include "io/loop.hpp"
#include "rules_file/sent_reader.hpp"

namespace starling {
namespace {

/// Reading a definition takes as long as many decisions. Each takes about 1 KiB.
constexpr std::size_t known_definitions_max = 16'384;
/// A name in use is recorded again after this time. After twice the time it gives way to a new one.
constexpr std::chrono::minutes name_renewed_after{30};

std::shared_ptr<const SentLimit> shared_limit(Rule rule, std::string_view definition) {
  auto limit = std::make_shared<SentLimit>();
  limit->rule = std::move(rule);
  limit->definition = definition;
  return limit;
}

/// `starling usage` needs the rule during the whole next period.
WallTime name_expiry(const Rule& rule, WallTime wall) {
  const std::uint32_t longest_s = std::ranges::max(rule.limits, {}, &Limit::window_s).window_s;
  return wall + std::chrono::hours(24) + 2 * std::chrono::seconds(longest_s);
}

}  // namespace

tl::expected<SentRules::Known*, std::string> SentRules::read(std::string_view name) {
  if (const auto found = known_.find(key_); found != known_.end()) return &found->second;
  const std::string_view definition = std::string_view(key_).substr(name.size() + 1);
  auto rule = read_sent_rule(name, definition);
  if (!rule) return tl::unexpected(std::move(rule.error()));
  if (known_.size() == known_definitions_max) known_.clear();
  return &known_.emplace(key_, Known{.limit = shared_limit(std::move(*rule), definition)}).first->second;
}

tl::expected<const SentLimit*, std::string> SentRules::take(const SentTexts& texts,
                                                            std::span<const Entry> entries, bool is_kept) {
  key_.assign(texts.name.substr(0, sent_name_bytes_max)).append(" ");
  if (auto written = append_definition(texts, entries, key_); !written)
    return tl::unexpected(std::move(written.error()));
  const Rule* rule = engine_.rule_named(texts.name);
  if (rule != nullptr && !rule->is_sent)
    return tl::unexpected(
        fmt::format("starling-name: expected a name that no rule of the node has, found {}; choose another",
                    in_quotes(texts.name)));
  const auto known = read(texts.name);
  if (!known) return tl::unexpected(known.error());
  const SentLimit& limit = *(*known)->limit;
  if (const Instant now = Loop::now(); is_kept && now >= (*known)->next_look) {
    (*known)->next_look = now + std::chrono::seconds(1);
    record(limit, now);
  }
  return &limit;
}

/// An edit shows at once. But amounts that differ by caller must not change the rule with each request.
bool SentRules::may_redefine(const std::string& name, Instant now) {
  constexpr Duration interval = std::chrono::minutes(5);
  constexpr int burst = 4;
  if (redefined_until_.size() > 2 * sent_names_max) redefined_until_.clear();
  Instant& until = redefined_until_[name];
  if (until > now + burst * interval) return false;
  until = std::max(until, now) + interval;
  return true;
}

void SentRules::record(const SentLimit& limit, Instant now) {
  const WallTime wall = Loop::wall();
  const std::string& name = limit.rule.name;
  const OverrideTable& table = engine_.sent_limits();
  const OverrideEntry* held = table.find(table.place({.rule = name}));
  const bool is_fresh = held != nullptr && held->holds_at(wall) &&
                        held->stamp.wall_ms >= ms_since_epoch(wall - name_renewed_after);
  if (is_fresh && (held->definition == limit.definition || !may_redefine(name, now))) {
    if (engine_.rule_named(name) == nullptr) tend();  // a peer has just recorded it
    return;
  }
  // To look for room takes time, and a flood of names would do so for each request.
  if (held == nullptr && now < full_until_) return;
  if (engine_.record_sent_limit({.what = {.rule = name},
                                 .expires_at = name_expiry(limit.rule, wall),
                                 .definition = limit.definition},
                                wall - 2 * name_renewed_after, now, wall, effects_))
    return tend();
  full_until_ = now + std::chrono::seconds(1);
  monitor_.report(Incident::sent_names_full, 1, name);
}

std::vector<SentRules::Shared> SentRules::listed() {
  std::vector<Shared> limits;
  for (const OverrideEntry* entry : engine_.sent_limits().holding(Loop::wall()).entries) {
    const std::string& name = entry->what.rule;
    const Rule* taken = engine_.rule_named(name);
    if ((taken != nullptr && !taken->is_sent) || (!limits.empty() && limits.back()->rule.name == name))
      continue;
    const auto same = std::ranges::lower_bound(
        enforced_, name, {}, [](const Shared& each) -> const std::string& { return each->rule.name; });
    if (same != enforced_.end() && (*same)->rule.name == name && (*same)->definition == entry->definition) {
      limits.push_back(*same);
    } else if (auto rule = read_sent_rule(name, entry->definition)) {
      limits.push_back(shared_limit(std::move(*rule), entry->definition));
    }
  }
  return limits;
}

void SentRules::enforce(std::vector<Shared> limits) {
  enforced_ = std::move(limits);
  RuleSet set = engine_.rules();
  std::erase_if(set.rules, [](const Rule& rule) { return rule.is_sent; });
  for (const Shared& limit : enforced_) set.rules.push_back(limit->rule);
  PreparedRules prepared(std::move(set), hash_);
  prepared.digest = engine_.rules_digest();  // peers compare their files by it
  engine_.replace_rules(std::move(prepared));
  monitor_.on_sent_rules();
}

void SentRules::tend() {
  constexpr int pause_factor = 10;
  const Instant began = Loop::now();
  if (busy_until_ > began + std::chrono::seconds(1)) return;
  if (auto limits = listed(); limits != enforced_) enforce(std::move(limits));
  busy_until_ = std::max(busy_until_, began) + pause_factor * (Loop::now() - began);
}

void SentRules::on_files() {
  if (!enforced_.empty()) enforce(listed());
}

}  // namespace starling
