/// What a home knows beyond its counts: the most that each node has said it may use (`homes.hpp`).
#pragma once

#include <absl/container/inlined_vector.h>

#include <deque>

#include "base/hash_tables.hpp"
#include "strict/allowances.hpp"
#include "strict/voters.hpp"

namespace starling {

/// The most hits that a node will have in a counter, unless it promises more.
struct Promise {
  OriginId node;
  OriginId counts_as;  ///< its origin in long windows
  Hits hits = 0;
};

class Promises {
 public:
  static constexpr std::size_t counters_max = 100'000;

  /// All references must outlive this.
  Promises(const Voters& voters, const Allowances& allowances, const Gossip& gossip,
           const CounterTable& counters)
      : voters_(voters), allowances_(allowances), gossip_(gossip), counters_(counters) {}

  /// Keeps the largest promise of each node. False if there is no room for it.
  bool add(const CounterId& id, const Promise& promise, WallTime wall);
  /// Call if no short claim will read this counter again.
  void forget(const CounterId& id) { by_counter_.erase(id); }

  /// The most that all nodes together may have used of the account, by their promises, their known hits and
  /// their free parts.
  wire::Ceiling total(const Account& account) const;

 private:
  using OfCounter = absl::InlinedVector<Promise, 1>;

  Hits known_hits(const Promise& promise, const CounterId& id) const;
  Hits beyond_known(const CounterId& id) const;
  Hits unused_free_parts(const Account& account) const;
  void forget_some_fulfilled(WallTime wall);

  const Voters& voters_;
  const Allowances& allowances_;
  const Gossip& gossip_;
  const CounterTable& counters_;
  absl::flat_hash_map<CounterId, OfCounter> by_counter_;
  std::deque<CounterId> to_review_;  // has each key of `by_counter_`
};

}  // namespace starling
