#include "app/change_log.hpp"

#include <set>
#include <string>

#include "base/secret_keys.hpp"
#include "cli/offline/config_diff.hpp"

namespace starling {
namespace {

/// The comparison builds documents of both sets, which the node's memory limit does not allow for.
bool is_small_enough_to_compare(const RuleSet& set) {
  constexpr std::size_t items_max = 5000;
  std::size_t items = 0;
  for (const Rule& rule : set.rules) {
    items += rule.is_sent ? 0 : 1 + rule.overrides.size() + rule.enforcing.size() + rule.ignoring.size();
    if (items > items_max) return false;
  }
  return true;
}

std::shared_ptr<const RuleSet> without_sent_rules(std::shared_ptr<const RuleSet> set) {
  if (std::ranges::none_of(set->rules, &Rule::is_sent)) return set;
  auto copy = std::make_shared<RuleSet>(*set);
  std::erase_if(copy->rules, [](const Rule& rule) { return rule.is_sent; });
  return copy;
}

using Values = std::set<std::string, std::less<>>;

/// Adds the values of `set` that the node knows to be secrets, also short ones and those of harmless keys.
void add_known_secrets(const RuleSet& set, const EngineDriver& node, Values& secrets) {
  for (const Rule& rule : set.rules) {
    const auto look_at = [&](std::string_view key, const std::string& value) {
      if (node.hides(rule.name, key, value)) secrets.insert(value);
    };
    const auto look_at_match = [&](const std::vector<Matcher>& match) {
      for (const Matcher& matcher : match)
        for (const Matcher& choice : matcher.alternatives()) look_at(matcher.key, choice.text);
    };

    look_at_match(rule.match);
    for (const Override& other : rule.overrides) look_at_match(other.match);
    for (const auto* callers : {&rule.enforcing, &rule.ignoring})
      for (const Caller& caller : *callers) {
        look_at({}, caller.principal);
        look_at_match(caller.match);
      }
  }
}

void log_changes(const cli::Json& changes, Logger& log) {
  constexpr std::size_t lines_max = 100;
  for (std::size_t i = 0; i < std::min(changes.size(), lines_max); ++i) {
    const std::string item = cli::text_of(changes[i], "item", "");
    log.info({{"rule", cli::text_of(changes[i], "rule")},
              {"setting", cli::text_of(changes[i], "key") + (item.empty() ? "" : " " + item)},
              {"old", cli::text_of(changes[i], "old")},
              {"new", cli::text_of(changes[i], "new")}},
             "rule changed");
  }
  if (changes.size() > lines_max)
    log.info({{"count", changes.size() - lines_max}},
             "further changes are not logged; `starling config diff` shows all");
}

}  // namespace

void ChangeLog::on_rules(std::shared_ptr<const RuleSet> rules) {
  const bool is_first = !std::exchange(has_rules_, true);
  latest_ = is_small_enough_to_compare(*rules) ? std::move(rules) : nullptr;
  if (compared_ != nullptr && latest_ != nullptr) return compare();
  compared_ = latest_;
  if (!is_first) log_->info("the rules are too many to log their changes; `starling config diff` shows them");
}

void ChangeLog::compare() {
  if (job_.is_running() || compared_ == latest_) return;

  // The thread must not read the engine, so the node is asked here.
  Values secrets;
  add_known_secrets(*compared_, node_, secrets);
  add_known_secrets(*latest_, node_, secrets);

  job_.start([this, before = std::exchange(compared_, latest_), after = latest_, secrets = std::move(secrets),
              config = cli::LoadedConfig{.settings = settings_},
              wall = Loop::wall()]() -> BackgroundJob::Sequel {
    const auto hides = [&](std::string_view key, std::string_view value) {
      return may_be_credential(key, value) || secrets.contains(value);
    };
    const auto was = without_sent_rules(before);
    const auto is = without_sent_rules(after);
    const cli::Json diff = config.settings.secret_keys.are_shown()
                               ? cli::diff_document({config, config, *was, *is}, wall)
                               : cli::diff_document({config, config, *was, *is, hides}, wall);
    return [this, changes = diff.at("changes")] {
      log_changes(changes, *log_);
      compare();
    };
  });
}

}  // namespace starling
