#include "app/change_log.hpp"

#include <string>

#include "cli/offline/config_diff.hpp"
#include "rules/matching.hpp"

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

/// Gateways can mark any key as secret, so all callers that look like credentials are hidden.
cli::LoadedConfig with_hidden_callers(const RuleSet& set, const Settings& settings) {
  cli::LoadedConfig config{.settings = settings};
  SecretKeys& secrets = config.settings.secret_keys;
  const auto hide = [&](std::string_view key) {
    if (key != "path" && !secrets.has_partly(key)) secrets.add_partly(key);
  };
  for (const Rule& rule : set.rules) {
    for_each_caller_key(rule, hide);
    for (const auto* callers : {&rule.enforcing, &rule.ignoring})
      for (const Caller& caller : *callers)
        for (const Matcher& matcher : caller.match) hide(matcher.key);
  }
  return config;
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
  job_.start([this, before = std::exchange(compared_, latest_), after = latest_, settings = settings_,
              wall = Loop::wall()]() -> BackgroundJob::Sequel {
    const auto was = without_sent_rules(before);
    const auto is = without_sent_rules(after);
    const cli::Json diff = cli::diff_document(
        {with_hidden_callers(*was, settings), with_hidden_callers(*is, settings), *was, *is}, wall);
    return [this, changes = diff.at("changes")] {
      log_changes(changes, *log_);
      compare();
    };
  });
}

}  // namespace starling
