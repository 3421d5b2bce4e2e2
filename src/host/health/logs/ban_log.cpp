#include "health/logs/ban_log.hpp"

#include <bit>
#include <string>

#include "callers/principal_text.hpp"
#include "rules/duration_text.hpp"

namespace starling {

void BanLog::say(const Request& request, const CountedDecision& decision, const RuleSet& rules) {
  for (const LimitStatus& status : decision.limits) {
    if (status.begins_ban == 0 || ++bans_count_ > lines_per_s_max) continue;
    const Rule& rule = rules.rules[status.rule_index];
    std::string principal;
    write_principal(&rule,
                    request.descriptors[static_cast<std::size_t>(std::countr_zero(status.descriptors))],
                    principal, secret_keys_);
    const std::string time = format_duration(std::chrono::seconds(rule.ban_s[status.begins_ban - 1]));
    log_->info({{"rule", rule.name}, {"principal", principal}, {"for", time}, {"step", status.begins_ban}},
               "banned");
  }
}

void BanLog::on_second() {
  if (bans_count_ > lines_per_s_max)
    log_->info({{"count", bans_count_ - lines_per_s_max}}, "further bans were not logged one by one");
  bans_count_ = 0;
}

}  // namespace starling
