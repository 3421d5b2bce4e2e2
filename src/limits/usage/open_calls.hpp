/// The calls that this node has permitted and that have not ended yet: what each of them holds.
///
/// Only the lender gives back what a call holds, and only while the call is in this book. So a lease that is
/// sent twice, or to two nodes at once, gives it back once.
///
/// A lease can come back at any node. That node tells the lender by a *mark*: a counter in which each bit is
/// one of 16 calls. A node adds a bit to its share at most once, so its share only grows, as gossip demands.
/// The lender reads the shares as sets. Marks also tell all other nodes that a lease is used up.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "base/ids.hpp"
#include "base/keyed_hash.hpp"
#include "base/time.hpp"
#include "counter/counter_table.hpp"
#include "usage/lease.hpp"

namespace starling {

class OpenCalls {
 public:
  /// What a call holds of one limit.
  struct Taken {
    CounterId counter;
    Hits hits = 0;
    Hits limit = 0;
    bool is_slot = false;  ///< one of the calls that may run at the same time; else `hits` were charged
  };
  enum class Mark : std::uint64_t { ended = 1, refunded = 2 };
  struct Call {
    std::uint64_t taken_s = 0;  ///< as in its lease
    std::uint32_t lease_s = 0;
    std::vector<Taken> taken;
    Instant until = {};  ///< set by `begin`: when its lease is over
  };
  /// A call whose lease has come back at another node.
  struct Returned {
    std::uint64_t number = 0;
    bool gives_back = false;  ///< hits too, and the counters of `refund_of` say how many
  };

  static constexpr std::uint64_t calls_per_mark = 16;
  static constexpr std::size_t calls_max = 1'000'000;

  OpenCalls(const KeyedHash& hash, OriginId self) : hash_(hash), self_(self) {}

  /// The counter with the mark of a call, and the bit of the call in it.
  static CounterId mark_of(const KeyedHash& hash, const Lease& lease, Mark mark);
  static Hits bit_of(std::uint64_t number) { return Hits{1} << number % calls_per_mark; }
  /// The counter by which another node tells the lender how many hits to give back of what the call has
  /// counted under `charged`.
  static CounterId refund_of(const KeyedHash& hash, const Lease& lease, CounterKey charged);

  std::uint64_t next_number() { return next_number_++; }
  /// Remembers what call `number` holds.
  void begin(std::uint64_t number, Call&& call, Instant now);
  /// Forgets the call, and returns what it held; nothing if it is not open.
  Call end(std::uint64_t number);
  /// The number of a call whose time is over; nothing if there is none.
  std::optional<std::uint64_t> next_overdue(Instant now) const;

  /// Call for each count that arrives from a peer.
  void on_counted(CounterKey key, Hits hits) {
    if (!watched_.empty()) look_for_marks(key, hits);
  }
  /// The calls that have ended elsewhere since the last call.
  std::vector<Returned> take_returned() { return std::exchange(returned_, {}); }
  bool any_returned() const { return !returned_.empty(); }

  std::size_t size() const { return calls_.size(); }

 private:
  struct Watched {
    std::uint64_t first = 0;  // number of the first call with a bit in this mark
    Mark mark{};
  };

  std::uint64_t key_of(std::uint64_t number, Mark mark) const;
  void look_for_marks(CounterKey key, Hits hits);

  const KeyedHash& hash_;
  OriginId self_;
  std::uint64_t next_number_ = 0;
  absl::flat_hash_map<std::uint64_t, Call> calls_;
  absl::flat_hash_map<std::uint64_t, std::size_t> open_in_mark_;  // by the number of its first call
  absl::flat_hash_map<std::uint64_t, Watched> watched_;           // by counter key
  std::set<std::pair<Instant, std::uint64_t>> ends_;  // of the leases, with the number of the call
  std::vector<Returned> returned_;
};

}  // namespace starling
