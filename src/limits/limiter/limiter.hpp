/// Decides whether a request may pass, by the counts of the whole cluster, and counts it if it does.
///
/// A request has one or more descriptors. Each can match several rules, and each rule can have several
/// limits. The request passes if every limit allows it, and then every limit counts it. This takes two
/// passes: the first checks all limits, and the second raises all counters. A denied request is not counted,
/// so a flood of denied requests neither fills the counter table nor prolongs the denial. A limit in learning
/// mode is checked and counted like any other, but never denies.
///
/// Reported costs: hits that a descriptor sets itself are a cost that has already been incurred, such as
/// tokens or bytes. Gateways report it after the response. Every limit counts it, even above the limit and
/// even if another limit denies. Otherwise a report that does not fit would be lost, and the limit would
/// never be reached. Before each call the gateway sends a check with `hits=0`, which passes only while at
/// least 1 hit is left. A rule can change this with `CountDenied`.
///
/// `LimitFinder` finds the limits, and `Usage` says what the caller has used of each. `ClusterState` adds
/// what this node knows about the cluster: how many nodes are live, how many cannot be reached, and how late
/// the counts of peers arrive. The policies of a rule (`when_isolated`, `admission`) use it to lower the
/// limit, to deny a request or to turn on learning mode. `when_full` applies when the counter table has no
/// space for a caller of the rule.
#pragma once

#include <starling/request.hpp>

#include <array>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.hpp"
#include "base/keyed_hash.hpp"
#include "base/time.hpp"
#include "counter/counter_table.hpp"
#include "limiter/bans.hpp"
#include "limiter/guard.hpp"
#include "limiter/limit_finder.hpp"
#include "limiter/rule_tallies.hpp"
#include "limiter/turns.hpp"
#include "rules/indexed_rules.hpp"
#include "rules/limit_window.hpp"
#include "rules/rules.hpp"
#include "rules/runtime_override.hpp"
#include "usage/bill.hpp"
#include "usage/charge.hpp"
#include "usage/cluster_state.hpp"
#include "usage/leases.hpp"
#include "usage/usage.hpp"

namespace starling {

/// A decision and its counters. The views are valid until the limiter's next decision.
struct CountedDecision : Decision {
  /// In the order of `limits`. An unlimited rule has no counter; its id has a window length of 0.
  std::span<const CounterId> counters;
  std::span<const Charge> charges;
  /// Above 0: there is no decision yet, and nothing else has a meaning. The request waits under this number.
  std::uint64_t waiting = 0;
  bool has_banned = false;  ///< a limit has `Denial::banned`
};

struct RuleFigures {
  Terms terms;  ///< of callers without an override of their own
  Spending::Totals spent;
};

/// `no` is for a request whose end no gateway will report.
enum class BeginsCall : std::uint8_t { no, yes };

/// What this node and the nodes that it reaches may use of the limit. If the cluster is split, the shares of
/// all parts together do not exceed the limit.
Hits budget_of(const Rule& rule, Hits limit, const ClusterState& around);

class Limiter {
 public:
  /// `counters_max`: as in the options of the counter table; `Guard` needs a row for each of its rows.
  /// `self`: the origin that leases name as their lender.
  Limiter(RuleSet rules, KeyedHash hash, std::size_t counters_max = CounterTable::Options{}.counters_max,
          OriginId self = OriginId{1});
  Limiter(const Limiter&) = delete;  // the index keeps views of the rules
  Limiter& operator=(const Limiter&) = delete;

  /// Decides, and counts the request if it passes. Views in the result are valid until the next call or
  /// `replace_rules`.
  ///
  /// Cost: O(entries + rules that apply or share an anchor (`rule_finder.hpp`)). Overrides and lists of a
  /// rule add O(1), except for their patterns. No allocation if the counters exist. The first call after
  /// `set_runtime_overrides` indexes the overrides.
  CountedDecision decide(const Request& request, const ClusterState& around, CounterTable& counters);
  /// `decide` in two steps, so that the caller can prefetch its own data about the counters in between.
  /// `find` finds the limits that apply, and `decide_found` decides about the same request.
  struct Found {
    std::span<const CounterId> counters;
    std::span<const CounterRow> rows;  ///< probable rows of `counters`; `no_counter_row`: there is none yet
  };
  Found find(const Request& request, WallTime wall, const CounterTable& counters);
  CountedDecision decide_found(const Request& request, const ClusterState& around, CounterTable& counters,
                               BeginsCall begins = BeginsCall::yes);
  /// Between the two, strict admission reads the limits and sets its vetoes. `would_pass` counts nothing.
  bool has_strict() const { return found_.has_strict; }
  bool would_pass(const ClusterState& around, const CounterTable& counters);
  AppliedLimits& applied() { return finder_.applied(); }
  /// How often rules or runtime overrides were replaced.
  std::uint64_t changes_count() const { return changes_count_; }
  /// True if there are limits, and all rules with limits are in learning mode.
  bool only_learns() { return finder_.index().only_learns(); }

  /// Returns what `decide` would return, but counts nothing.
  CountedDecision look(const Request& request, const ClusterState& around, const CounterTable& counters);

  /// The costs of a report with the money that its tokens cost. Counts nothing. The rules must have prices.
  Bill bill(const Request& report, const TokenUsage& usage, WallTime wall);

  /// Tracks which of this node's hits its peers may not have received yet, for `admission: guarded`.
  Guard& guard() { return guard_; }
  const KeyedHash& hash() const { return hash_; }
  Usage& usage() { return usage_; }
  const Usage& usage() const { return usage_; }
  const Leases& leases() const { return leases_; }
  Bans& bans() { return bans_; }
  const Bans& bans() const { return bans_; }
  /// The account of limit `index` of the last decision.
  Account account(std::size_t index) const { return finder_.applied().account(index); }

  /// Call for each count that arrives from a peer.
  void on_joined(OriginIndex origin, CounterKey key, Hits hits) {
    usage_.on_joined(key);
    leases_.on_joined(origin, key, hits);
  }
  /// True if `settle` should follow at once.
  bool has_news() const { return usage_.has_news() || leases_.has_news(); }
  /// Does what has waited for peers or for the time. Returns the counters to publish, valid until the next
  /// decision.
  std::span<const Charge> settle(const Receipts::YieldsTo& yields_to, const ClusterState& around,
                                 CounterTable& counters);

  void set_has_old_peer(bool has_old_peer) { finder_.set_has_old_peer(has_old_peer); }
  const LimitFinder& finder() const { return finder_; }
  CallerStates& callers() { return finder_.callers(); }
  const RuleIndex& index() { return finder_.index(); }
  std::optional<std::uint32_t> find_rule(std::string_view name) const {
    return finder_.rules().index.find_rule(name);
  }

  /// Of the first rules, as many as have tallies. Valid until rules or runtime overrides change.
  std::vector<RuleFigures> rule_figures();
  /// Verdicts per rule since the start, without those of `look`.
  const RuleTallies& tallies() const { return tallies_; }

  /// Runtime overrides stay. Counters stay too: a rule with the same name, keys and windows continues with
  /// them.
  void replace_rules(RuleSet rules) { (void)replace_rules(IndexedRules(std::move(rules), hash_)); }
  /// Returns the old rules.
  IndexedRules replace_rules(IndexedRules rules);
  /// Replaces all runtime overrides. The next decision indexes them.
  void set_runtime_overrides(std::vector<RuntimeOverride> overrides) {
    ++changes_count_;
    finder_.set_runtime_overrides(std::move(overrides));
  }
  const RuleSet& rules() const { return *finder_.rules().rules; }
  /// The same rules for use after a reload, which does not change or delete them.
  std::shared_ptr<const RuleSet> shared_rules() const { return finder_.rules().rules; }
  const std::vector<RuntimeOverride>& runtime_overrides() const { return finder_.runtime_overrides(); }

 private:
  void on_rules();
  CountedDecision judge_all(const ClusterState& around, const CounterTable& counters);
  /// Checks limit `index`: fills in its status with the hits used and whether the request fits.
  void judge(std::size_t index, const ClusterState& around, const CounterTable& counters);
  /// The same for a bucket. Returns how long the request must sleep, in milliseconds.
  std::uint32_t judge_bucket(std::size_t index, const ClusterState& around, const CounterTable& counters);
  Denial denial_of(std::size_t index, const Balance& balance, Hits budget, const ClusterState& around,
                   const CounterTable& counters);
  bool follows_demand(std::size_t index, const ClusterState& around) const;
  bool guard_admits(std::size_t index, Hits remaining, const ClusterState& around,
                    const CounterTable& counters);

  void count(std::size_t index, Hits hits, const ClusterState& around, CounterTable& counters);
  void count_in_bucket(std::size_t index, bool passes, const ClusterState& around, CounterTable& counters);
  void note_spent(std::size_t index, Hits hits);
  void count_overflow(std::size_t index, Hits hits, const CounterTable& counters);
  /// `Charge::limit` for hits that are counted although nothing is left.
  Hits level_when_spent(std::size_t index, const ClusterState& around, const CounterTable& counters) const;
  /// What a request can do besides its hits: refunds, and the beginning and the end of a call.
  void finish(const Request& request, BeginsCall begins, CountedDecision& decision,
              const ClusterState& around, CounterTable& counters);

  /// `Decision::tightest` of a request that passes.
  const LimitStatus* least_left() const;
  /// The same of a denied one, with the waits as they are after all that it has counted.
  const LimitStatus* tell_waits(const ClusterState& around, const CounterTable& counters);
  void explain_denial(Decision& decision, const ClusterState& around, const CounterTable& counters);

  KeyedHash hash_;
  LimitFinder finder_;
  Guard guard_;
  Usage usage_;
  Leases leases_;
  Bans bans_{hash_, usage_.charges()};
  Turns turns_;
  RuleTallies tallies_;
  std::uint64_t changes_count_ = 0;
  // Of the current request.
  LimitFinder::Outcome found_;
  LeaseEnd lease_end_ = LeaseEnd::none;
  std::array<Hits, limits_per_request_max> levels_;  // what the counter of each limit may reach
};

}  // namespace starling
