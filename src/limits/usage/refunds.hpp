/// Hits that are given back: an estimate was too high, or a call has failed.
///
/// Counters can only grow, so that the replicas of all nodes merge. So hits that are given back have a
/// counter of their own, and what a caller has used is the difference. Its key differs from that of the
/// charges by `key_bits`, in both directions.
///
/// Requests cost nothing more until somebody gives hits back: only then this counter is looked up. A node
/// learns it from the *mark*, a counter that is raised with the first refund of a window.
///
/// Nobody gets more back than was counted, or the next requests would be free. But a refund can arrive before
/// its charge, which other nodes may send seconds later. So what is too much waits for `charge_awaited`, and
/// is booked against what arrives from them.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/time.hpp"
#include "counter/counter_table.hpp"

namespace starling {

class Refunds {
 public:
  /// Counts far from their limit may be sent 16 beats of 0.5 s late, but rarely more than 4 s.
  static constexpr Duration charge_awaited = std::chrono::seconds(8);
  static constexpr std::size_t waiting_max = 1'000;

  /// The counter of the refunds for a counter of charges, and the other way round.
  static constexpr CounterId id_of(CounterId charged) {
    charged.key.value ^= key_bits;
    return charged;
  }
  static constexpr CounterId mark_of(Window window) {
    return {.key = CounterKey{mark_key}, .window = window};
  }
  static constexpr bool is_mark(CounterKey key) { return key.value == mark_key; }

  void on_mark() { seen_ = true; }
  /// True if hits were given back anywhere in the cluster since this node knows it.
  bool seen() const { return seen_; }
  Hits of(const CounterId& charged, const CounterTable& counters) const {
    return seen_ ? counters.value(id_of(charged)) : 0;
  }

  /// A refund for which there is no charge yet.
  struct Waiting {
    CounterId charged;
    Hits hits = 0;
    Hits others = 0;     ///< what other nodes had counted: its charge can only be among what they count later
    Hits remaining = 0;  ///< of the limit
    Instant until;
  };
  /// The oldest is forgotten if there are too many.
  void wait(const Waiting& refund);
  std::vector<Waiting>& waiting() { return waiting_; }

 private:
  // Any constants do, because keys are hashes. They must never change: other versions use them too.
  static constexpr std::uint64_t key_bits = 0x7265'6675'6E64'6564;  // "refunded"
  static constexpr std::uint64_t mark_key = 0x7265'6675'6E64'7321;  // "refunds!"

  bool seen_ = false;
  std::vector<Waiting> waiting_;
};

}  // namespace starling
