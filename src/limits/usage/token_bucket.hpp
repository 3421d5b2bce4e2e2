/// A token bucket that all nodes share, made of counters that only grow.
///
/// The *level* is what is missing from a full bucket. Hits raise it, and time lowers it, but not below 0. So
/// hits and time alone would give a caller credit for all the time in which its bucket was full. The *floor*
/// is that time. Whoever counts raises it first, and the largest share applies:
///
///     level = max(floor, what the previous window has left) + hits - refunds - time since the window began
///
/// All terms are in `Ticks`: a millisecond is `rate` of them, and a hit `hit_ticks()`.
///
/// On one node this is the GCRA: raising the floor is TAT = max(TAT, now). Nodes that shared only the TAT
/// would lose parallel hits.
///
/// The hard case: a floor is too high by the hits that its writer did not know. They are charged when they
/// arrive, as if they were new. So hits must not be held back for long. A node that may lack many hits writes
/// a *provisional* floor instead, which falls by each hit of others that its writer did not know. Nodes
/// cannot always do that, because it forgives parallel hits. protocol/README.md has the bounds.
///
/// Source: the generic cell rate algorithm, ITU-T I.371.
#pragma once

#include <cstdint>

#include "usage/account.hpp"
#include "usage/charge.hpp"
#include "usage/cluster_state.hpp"

namespace starling {

/// One caller's bucket at one moment.
class TokenBucket {
 public:
  struct Floors {
    Hits current = 0;
    Hits previous = 0;
  };
  /// Near the limit as well as far from it, the flush rule is told that at most this part of the burst
  /// remains.
  static constexpr Hits held_back_divisor = 8;

  /// `id`: of its hits, in any window. A cost or a refund belongs to the moment at which it is booked.
  TokenBucket(const Bucket& bucket, const CounterId& id, WallTime wall, const CounterTable& counters);

  static Floors floors_of(const CounterId& id, const CounterTable& counters) {
    return {counters.largest_share(floor_of(id)), counters.largest_share(floor_of(id.previous()))};
  }
  /// Reckons with floors that peers have told.
  void assume(const Floors& floors);
  /// Reckons with hits that the table does not have.
  void assume_hits(Hits hits) { net_ += Ticks{hits} * bucket_.hit_ticks(); }

  /// `current` is the level in whole hits, rounded up. A request then fits as it does in a window.
  Balance balance() const;
  /// Until the level of `balance` has fallen to `wanted`; 0 if it has.
  static std::uint64_t wait_ms(const Bucket& bucket, const Balance& balance, Hits wanted);

  /// Counts hits, also beyond the burst, and returns their charge for the caller to add. Errors (state
  /// unchanged): table_full.
  Result<Charge> take(Hits hits, const ClusterState& around, CounterTable& counters, Charges& charges) const;
  /// A refund does not wait for its charge: the next floor takes away what was too much.
  Uncounted give_back(Hits hits, const ClusterState& around, CounterTable& counters, Charges& charges) const;

 private:
  /// The hits in `row` of all nodes but one, in the unit of a floor.
  Hits of_others(CounterRow row, OriginIndex origin, const CounterTable& counters) const;
  Hits provisional_floor(const CounterId& id, CounterRow row, const CounterTable& counters) const;
  Ticks start() const;
  Ticks level() const { return std::max<Ticks>(start() + net_ - elapsed_, 0); }
  void raise_floor(const ClusterState& around, CounterTable& counters) const;

  Bucket bucket_;
  CounterId id_;
  CounterRow row_;
  CounterRow previous_row_;
  CounterRow floor_row_;
  Hits stored_;
  Floors floors_;
  Ticks length_;   // of a window
  Ticks elapsed_;  // in this one
  Ticks net_;      // hits less refunds
  Ticks previous_net_;
  std::uint64_t grain_;  // the unit of a floor, in ticks
};

}  // namespace starling
