/// The slots of `at_once` of calls that their gateways renew. They are held for as long as renewals come,
/// whatever the rule's `lease` is. Costs, reservations and statuses stay with the lender (`lender.hpp`).
///
/// **The node that got the latest renewal holds the slots.** The lease names them, so any node can *take up*
/// a call: it counts the slots as its own, and writes the time into a counter of this call. The former
/// holder sees that, and frees its slots. If it misses the news, they *lapse*, like those of a lost gateway.
/// So a fault counts a slot twice for a while, and needs no repair.
///
/// The holder hears of the call's end by the ordinary mark (`lease_marks.hpp`).
///
/// Source: protocol/gateways.md, "Renew a call".
#pragma once

#include <chrono>
#include <utility>
#include <vector>

#include "base/hash_tables.hpp"
#include "usage/call_totals.hpp"
#include "usage/lease_marks.hpp"
#include "usage/usage.hpp"

namespace starling {

class RenewedCalls {
 public:
  /// Gateways renew every 2 s. The rest is for a late timer, and for an attempt at a node that is gone.
  static constexpr Duration renewal_comes_within = std::chrono::seconds(4);
  static constexpr Duration lapse_after = std::chrono::seconds(10);

  /// `hash`, `usage` and `totals` must outlive this.
  RenewedCalls(const KeyedHash& hash, Usage& usage, CallTotals& totals, std::size_t calls_max)
      : hash_(hash), usage_(usage), totals_(totals), calls_max_(calls_max) {}

  /// At the lender, which has counted these slots already.
  void begin(const Lease& lease, std::vector<Account> slots, Instant now);
  /// At any node. The lease must name slots, and must not have come back.
  void renew(const Lease& lease, const ClusterState& cluster, CounterTable& counters);
  /// Frees the call's slots. False if this node does not hold them.
  bool end(const Lease& lease, const ClusterState& cluster, CounterTable& counters);

  /// Call for each count that arrives from a peer.
  void on_joined(CounterKey key, Hits hits) {
    if (!calls_.empty()) look_for_news(key, hits);
  }
  bool has_news() const { return !gone_.empty(); }
  /// Frees the slots of calls that have ended at peers, have moved there, or have lapsed.
  void settle(const ClusterState& cluster, CounterTable& counters);

  std::size_t size() const { return calls_.size(); }
  bool is_full() const { return calls_.size() >= calls_max_; }
  /// The present `lease` of each rule in seconds, which selects the windows of its slots. 0: not known.
  void set_leases(absl::flat_hash_map<RuleTag, std::uint32_t> leases_s) { leases_s_ = std::move(leases_s); }

 private:
  struct Call {
    std::vector<Account> slots;  // those that are counted
    LeaseMark mark;
    Instant lapses_at;
    Hits taken_up_ms = 0;  // 0 at the lender
  };
  struct Watched {
    OriginId lender;
    std::uint64_t first = 0;  // number of the first call with a bit in this mark
    Hits held = 0;            // bits
  };

  CounterKey key_of(const Lease& lease) const { return taken_up_key(hash_, lease.lender, lease.number); }
  Account account_of(const LeasedSlot& slot, WallTime wall) const;
  void count_slots(const Lease& lease, Call& call, const ClusterState& cluster, CounterTable& counters);
  void tell_former_holder(CounterKey key, Call& call, WallTime wall, CounterTable& counters);

  void look_for_news(CounterKey key, Hits hits);
  void drop_lapsed(const ClusterState& cluster, CounterTable& counters);
  bool drop(CounterKey key, const ClusterState& cluster, CounterTable& counters);
  void free_slot(const Account& slot, const ClusterState& cluster, CounterTable& counters);

  const KeyedHash& hash_;
  Usage& usage_;
  CallTotals& totals_;
  std::size_t calls_max_;
  absl::flat_hash_map<RuleTag, std::uint32_t> leases_s_;
  absl::flat_hash_map<CounterKey, Call> calls_;       // by `key_of`
  absl::flat_hash_map<CounterKey, Watched> watched_;  // by the key of the mark
  std::vector<CounterKey> gone_;
  Instant next_look_;
};

}  // namespace starling
