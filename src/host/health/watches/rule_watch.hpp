/// Watches what each rule does to its callers, and decides whether that is harm.
///
/// A rule that stops a flood denies most requests, but few callers. So harm is measured in callers. A rule
/// does harm if it denies half of them, or a quarter more than before its last change. Quotas deny many
/// callers by design, so only the second test applies to them. A node does not know the denials from before
/// its own start. It has two other signs of a lowered quota: counts far above it, and peers with other rules
/// while the quota denies nearly everybody.
///
/// Like the metrics, it covers the first `RuleTallies::tallies_max` rules.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "engine/engine_admin.hpp"
#include "health/rule_effect.hpp"

namespace starling {

class RuleWatch {
 public:
  /// Call it with the first rules too.
  void on_rules(const RuleSet& rules, Instant now);
  /// The node has found peers with other rules when it started, so its first rules may be a change.
  void on_rollout(Instant now);
  /// `decision` must be of the present rules.
  void on_decision(const Request& request, const CountedDecision& decision);
  /// Call it once a second, and after a reload. Leaves out rules of which there is nothing to say.
  std::vector<RuleEffect> look(const RuleSet& rules, EngineAdmin& engine, Instant now, WallTime wall);

 private:
  struct Watched {
    std::vector<std::string> absent_keys;
    bool is_shared = false;
    bool may_be_lowered = false;  // before this node started
    CallerSample sample;
    std::string name;
    std::optional<std::vector<std::string>> by;
    std::string sent_keys;
    std::uint64_t keyless_checks = 0;
    std::optional<std::size_t> terms_hash;
    Instant suspect_until{};  // a jump until then is blamed on the last change
    double part_before = 0;   // of the callers that were denied
    Instant rollout_until{};  // quotas that deny nearly all callers until then are blamed on the rollout
    std::optional<Instant> denies_since, harms_since;
    Instant harmful_bans_until{};
    std::uint64_t bans = 0;
    bool has_learned = false;        // at the last look
    bool is_enforced_twice = false;  // by the file, and by an override that is still there
  };

  static void look_for_keys(Watched& watched, const Request& request, const LimitStatus& limit);
  static RuleEffect::Harm judge(Watched& watched, const Rule& rule, const CallerSample::Sums& recent,
                                Instant now);
  static RuleEffect effect_of(Watched& watched, const Rule& rule, const Terms& terms, std::uint64_t bans,
                              Instant now);

  std::vector<std::unique_ptr<Watched>> watched_;  // by position
  Instant next_minute_{};
  Instant first_rules_suspect_until_{};
  bool has_decided_ = false;
};

}  // namespace starling
