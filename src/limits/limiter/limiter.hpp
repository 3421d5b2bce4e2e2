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
/// The hard case: several descriptors of a request lead to the same counter. It is checked and counted once,
/// with the largest of their hits. If the descriptors have different limits for it (an override can match
/// keys by which the rule does not distinguish callers), the stricter limit applies, whatever the order of
/// the descriptors.
///
/// How a limit is compared with the counts:
/// - `fixed_window`: a request passes while used + hits <= limit in the current window.
/// - `sliding_window`: `used` also includes hits of the previous window, weighted by the part of it that is
///   less than one window length ago (`sliding_window.hpp`).
///
/// Both depend only on the merged counts and the time. `ClusterState` adds what this node knows about the
/// cluster: how many nodes are live, how many cannot be reached, and how late the counts of peers arrive. The
/// policies of a rule (`when_isolated`, `admission`) use it to lower the limit, to deny a request or to turn
/// on learning mode. `when_full` applies when the counter table has no space.
///
/// `rule_index.hpp` finds the limits for a caller: rules, overrides, lists and runtime overrides.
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
#include "limiter/caller_states.hpp"
#include "limiter/guard.hpp"
#include "limiter/rule_tallies.hpp"
#include "rules/indexed_rules.hpp"
#include "rules/limit_window.hpp"
#include "rules/principal_hash.hpp"
#include "rules/rules.hpp"
#include "rules/runtime_override.hpp"
#include "usage/charge.hpp"
#include "usage/cluster_state.hpp"
#include "usage/leases.hpp"
#include "usage/refunds.hpp"

namespace starling {

/// A decision and its counters. The views are valid until the limiter's next decision.
struct CountedDecision : Decision {
  /// In the order of `limits`. An unlimited rule has no counter; its id has a window length of 0.
  std::span<const CounterId> counters;
  std::span<const Charge> charges;
};

/// `no` is for a request whose end no gateway will report.
enum class BeginsCall : std::uint8_t { no, yes };

class Limiter {
 public:
  /// `counters_max`: the maximum of the counter table; `Guard` needs a row for each of its counters.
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
  CountedDecision decide_found(const ClusterState& around, CounterTable& counters,
                               BeginsCall begins = BeginsCall::yes);
  /// True if there are limits, and all rules with limits are in learning mode.
  bool only_learns();

  /// Returns what `decide` would return, but counts nothing.
  CountedDecision look(const Request& request, const ClusterState& around, const CounterTable& counters);

  /// Tracks which of this node's hits its peers may not have received yet, for `admission: guarded`.
  Guard& guard() { return guard_; }
  Refunds& refunds() { return refunds_; }
  const Refunds& refunds() const { return refunds_; }
  /// Gives back what had to wait, as far as its charges have arrived. Returns the counters to publish, valid
  /// until the next decision. Cheap if nothing waits.
  std::span<const Charge> settle_refunds(const ClusterState& around, CounterTable& counters);

  /// What was set by hand in one counter.
  struct Corrected {
    CounterId counter;
    Hits before = 0;
    Hits after = 0;
    std::uint64_t reset_ms = 0;
  };
  /// Sets what a caller has used of each limit of `rule`, as far as this node knows it. Returns the counters
  /// to publish, valid until the next decision.
  std::span<const Charge> set_used(const Request& request, std::string_view rule, Hits used,
                                   const ClusterState& around, CounterTable& counters,
                                   std::vector<Corrected>& corrected);

  Leases& leases() { return leases_; }
  const Leases& leases() const { return leases_; }
  /// Frees what calls have held that ended at other nodes, and what those held whose end is overdue. Returns
  /// the counters to publish, valid until the next decision. `Calls::charges` has more of them.
  std::span<const Charge> settle_calls(const ClusterState& around, CounterTable& counters);

  CallerStates& callers() { return callers_; }
  std::optional<std::uint32_t> find_rule(std::string_view name) const { return rules_.index.find_rule(name); }

  /// Verdicts per rule since the start, without those of `look`.
  const RuleTallies& tallies() const { return tallies_; }

  /// Runtime overrides stay. Counters stay too: a rule with the same name, keys and windows continues with
  /// them.
  void replace_rules(RuleSet rules) { (void)replace_rules(IndexedRules(std::move(rules), hash_)); }
  /// Returns the old rules.
  IndexedRules replace_rules(IndexedRules rules);
  /// Replaces all runtime overrides. The next decision indexes them.
  void set_runtime_overrides(std::vector<RuntimeOverride> overrides);
  const RuleSet& rules() const { return *rules_.rules; }
  /// The same rules for use after a reload, which does not change or delete them.
  std::shared_ptr<const RuleSet> shared_rules() const { return rules_.rules; }
  const std::vector<RuntimeOverride>& runtime_overrides() const { return runtime_overrides_; }

 private:
  /// A descriptor of the request, with its cost.
  struct Asked {
    const Descriptor& descriptor;
    std::uint64_t bit = 1;  ///< for `LimitStatus::descriptors`
    Hits hits = 1;
    bool reported = false;  ///< `hits` is a cost that the descriptor reports
  };

  void on_new_rules();

  /// Checks all limits in `limits_`.
  CountedDecision judge_all(const ClusterState& around, const CounterTable& counters);

  /// Fills `limits_` and `ids_` with the limits that apply. Returns false if there are more limits or
  /// descriptors than the maximum.
  bool match(const Request& request, WallTime wall);
  bool match_rules(RuleIndex::Domain& domain, const Asked& asked, WallTime wall);
  /// Marks the rules that do not apply because another rule that matches the request replaces them.
  void mark_replaced(RuleIndex::Domain& domain, std::span<const Descriptor> descriptors);
  /// These return false if `limits_` is full.
  bool add_rule(std::uint32_t rule_index, const Asked& asked, WallTime wall);
  bool add_request_limit(const RuleIndex::Domain& domain, const Asked& asked, WallTime wall);
  bool add_limits(const Rule& rule, std::uint32_t rule_index, const Asked& asked, const Terms& terms,
                  const PrincipalHasher& hasher, WallTime wall);
  /// The calendar period in which this limit counts now.
  const PeriodSpan& period_of(const Limit& limit, WallTime wall);
  bool add_calendar_limit(const Rule& rule, const Limit& limit, Hits incurred, const PrincipalHasher& hasher,
                          WallTime wall);
  /// Gives limits of runtime overrides that name a calendar period the calendar of their rule.
  void find_calendars();
  void index_overrides();
  /// If one rule in quota mode allows the request, so do the others.
  void excuse_quotas();
  bool follows_demand(std::size_t index, const ClusterState& around) const;
  bool guard_admits(std::size_t index, Hits remaining, const ClusterState& around,
                    const CounterTable& counters);
  /// The same for a rule that is concerned with calls.
  bool add_call_limits(const Rule& rule, std::uint32_t rule_index, const Asked& asked, const Terms& terms,
                       const PrincipalHasher& hasher, WallTime wall);
  /// Writes the end of `limits_`.
  LimitStatus& begin_limit(const Rule& rule, std::uint32_t rule_index, const Asked& asked, const Terms& terms,
                           Hits incurred);
  /// Adds the limit that was written at the end of `limits_`, or combines it with an earlier one that has the
  /// same counter. `incurred`: hits that count even if the request is denied. Returns false if `limits_` is
  /// full.
  bool keep(const CounterId& id, const Rule& rule, Hits incurred);

  /// Checks limit `index`: fills in `status` with the hits used and whether the request fits.
  void judge(std::size_t index, LimitStatus& status, const ClusterState& around,
             const CounterTable& counters);
  void count(std::size_t index, Hits hits, const ClusterState& around, CounterTable& counters);
  /// Sets `given_back_` from the descriptors that are refunds.
  void note_refunds(std::span<const Descriptor> descriptors);
  void give_back(std::size_t index, const ClusterState& around, CounterTable& counters);
  /// Counts a refund of at most what is charged, and returns how much that is.
  Hits book_refund(const CounterId& charged, Hits hits, Hits remaining, std::uint8_t status,
                   const ClusterState& around, CounterTable& counters);
  // Calls (limiter_calls.cpp).
  void finish_calls(CountedDecision& decision, const ClusterState& around, CounterTable& counters);
  void begin_call(CountedDecision& decision, const ClusterState& around, CounterTable& counters);
  void end_call(const ClusterState& around, CounterTable& counters);
  /// Frees what a call has held.
  void release(const OpenCalls::Call& call, std::span<const Leases::Refund> refunds,
               const ClusterState& around, CounterTable& counters);
  void give_back(const OpenCalls::Taken& charged, Hits hits, const ClusterState& around,
                 CounterTable& counters);
  void settle(Leases::Awaited& awaited, const ClusterState& around, CounterTable& counters);
  /// See `Decision::tightest`.
  const LimitStatus* tightest(bool allowed) const;

  KeyedHash hash_;
  IndexedRules rules_;
  std::vector<RuntimeOverride> runtime_overrides_;
  bool overrides_changed_ = false;   // the index lacks the latest `runtime_overrides_`
  std::vector<PeriodSpan> periods_;  // by `CalendarId`, as last computed
  Guard guard_;
  Refunds refunds_;
  Leases leases_;
  RuleTallies tallies_;
  // Scratch for one decision; members, so that a decision allocates nothing.
  std::vector<std::string_view> principal_;  // of the caller, for the rule that was matched last
  std::array<LimitStatus, limits_per_request_max + 1> limits_;  // one more, for the limit that `keep` checks
  std::array<CounterId, limits_per_request_max> ids_;
  std::array<const Rule*, limits_per_request_max> ruled_by_;
  std::array<CounterRow, limits_per_request_max> rows_;  // of the counters; only probable until `judge`
  std::array<Hits, limits_per_request_max> budgets_;     // what the current window's count may reach
  std::array<Hits, limits_per_request_max> incurred_;    // hits that count even if the request is denied
  // For each limit its count and that of the window before, or a refund and its mark, or all of them.
  std::array<Charge, std::size_t{4} * limits_per_request_max> charges_;
  std::array<Hits, limits_per_request_max> given_back_;  // only if `gives_back_`
  /// Index in `Leases::called`; only of rules that are concerned with calls.
  std::array<std::uint8_t, limits_per_request_max> called_by_;
  bool gives_back_ = false;                 // a descriptor of the request is a refund
  std::vector<std::uint64_t> replaced_in_;  // by rule: the last request for which it was replaced
  std::uint64_t replacing_requests_ = 0;    // number of the request, for `replaced_in_`
  std::size_t limits_count_ = 0;
  bool truncated_ = false;           // more limits or descriptors than the maximum
  std::uint32_t domain_number_ = 0;  // of the last request whose domain has rules
  std::size_t charges_count_ = 0;
  CallerStates callers_;
};

}  // namespace starling
