/// Watches which part of its callers each rule denies: half of them, or a quarter more than before its last
/// change. Only such a jump is a fault by itself, because the callers may all be attackers.
///
/// While a rule is new, this also watches all callers of the node. Allowed checks can fall for other reasons,
/// such as a scale-up, and a rule that denies a few of all callers does not explain that. A node cannot know
/// which key names a caller, so it counts them three times: by a key of the new rules, by their addresses,
/// and as its other rules tell them apart.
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
  /// `decision` must be of the present rules. Requests that `starling verify` blocks are left out.
  void on_decision(const Request& request, const CountedDecision& decision);
  /// Call it once a second, and after a reload. Leaves out rules of which there is nothing to say.
  std::vector<RuleEffect> look(const RuleSet& rules, EngineAdmin& engine, Instant now, WallTime wall);
  /// Of all blocks together, since their number has last changed.
  CallerSample::Sums blocked() const { return blocked_.sums(); }

 private:
  struct Watched {
    std::vector<std::string> absent_keys;
    bool is_shared = false;
    bool counts_senders = false;  // and not only hosts, paths and the like
    bool is_edited = false;
    bool is_new = false;  // or its dry run has just ended, and it was not edited since
    CallerSample sample;
    std::string name;
    std::optional<std::vector<std::string>> by;
    std::string sent_keys;
    std::uint64_t keyless_checks = 0;
    std::optional<std::size_t> terms_hash;
    Instant suspect_until{};  // a jump until then is blamed on the last change
    double part_before = 0;   // of the callers that were denied
    std::optional<Instant> denies_since;
    Instant harmful_bans_until{};
    std::uint64_t bans = 0;
    bool has_learned = false;        // at the last look
    bool was_dry_run = false;        // likewise, and because its file said so
    bool is_enforced_twice = false;  // by the file, and by an override that is still there
  };

  /// A hash of the caller, for `all_callers_`.
  std::uint64_t caller_of(const Request& request, const CountedDecision& decision) const;
  /// A hash of the caller's counters under the rules that are not new, for `known_callers_`.
  std::uint64_t known_caller_of(const CountedDecision& decision) const;
  void sample_any_caller(const Request& request, const CountedDecision& decision);
  /// True if new rules deny most callers in one of the three counts.
  bool are_most_denied() const;
  /// Resets these counts if the set of new rules has changed.
  void find_new_rules(const RuleSet& rules, Instant now);
  static void look_for_keys(Watched& watched, const Request& request, const LimitStatus& limit);
  static RuleEffect::Harm judge(Watched& watched, const Rule& rule, const CallerSample::Sums& recent,
                                Instant now);
  static RuleEffect effect_of(Watched& watched, const Rule& rule, const Terms& terms, std::uint64_t bans,
                              Instant now);

  std::vector<std::unique_ptr<Watched>> watched_;  // by position
  CallerSample all_callers_;                       // and whether a new rule has denied them
  CallerSample all_addresses_;                     // likewise
  CallerSample known_callers_;                     // likewise, as the other rules tell them apart
  std::size_t new_rules_hash_ = 0;                 // of their names; 0: there are none
  std::string new_rules_key_;                      // the first key by which they tell callers apart
  CallerSample blocked_;
  std::size_t blocks_count_ = 0;
  Instant next_minute_{};
  bool has_decided_ = false;
};

}  // namespace starling
