/// Stores what other nodes have counted in one counter: for each origin (one run of a node) its hits, and the
/// version at which it published them, which is their place in its publish log.
///
/// Two shares fit into the cache line of the counter. That is sufficient for a cluster of three, because this
/// node's own hits are stored elsewhere in the line. If more nodes count, the shares move to a separate
/// block. Their sum stays here, so that a decision never reads the block.
///
/// The block is a hash table with linear probing, and an origin's number is its hash. Origins are numbered
/// consecutively, so nearly all shares are at their first place. A block doubles when it is full. Single
/// shares are never removed, only all of them together with the counter.
///
/// A `Shares` is a part of a row of `CounterTable`, where zero bytes mean a free row. So zero bytes are also
/// a valid, empty `Shares`, and no constructor has to run. There is no destructor: the owner of the row must
/// call `clear` when the row is no longer used.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <new>

#include "base/check.hpp"
#include "base/ids.hpp"
#include "base/packed_uint.hpp"
#include "base/prefetch.hpp"

namespace starling {

/// The maximum count of one node in one counter; larger counts are stored as this.
inline constexpr Hits component_hits_max = PackedUint<6>::max;

class Shares {
 public:
  struct Share {
    /// Its `OriginIndex`; 0: this place is free. (0 is the index of this node, which has no share here.)
    std::uint16_t origin = 0;
    PackedUint<6> hits;
    PackedUint<6> version;
  };
  static_assert(sizeof(Share) == 14);

  Shares() : few_{} {}

  /// The sum of all shares. It cannot overflow, because there are fewer than 2^16. O(1).
  Hits sum() const { return is_apart() ? apart_.sum.value() : few_[0].hits.value() + few_[1].hits.value(); }

  /// Null if the origin has no share here. O(1) in nearly all cases.
  Share* find(OriginIndex origin) {
    if (is_apart()) return find_in_block(origin);
    if (few_[0].origin == origin.value) return &few_[0];
    return few_[1].origin == origin.value ? &few_[1] : nullptr;
  }
  const Share* find(OriginIndex origin) const { return const_cast<Shares*>(this)->find(origin); }

  /// Adds a share without hits, for an origin that has none yet. Pointers to other shares become invalid.
  Share& add(OriginIndex origin) {
    STARLING_CHECK(origin != own_origin && origin.value < apart_mark);
    if (!is_apart()) {
      Share& free = few_[0].origin == 0 ? few_[0] : few_[1];
      if (free.origin == 0) {
        free.origin = static_cast<std::uint16_t>(origin.value);
        return free;
      }
    }
    return add_to_block(origin);
  }

  /// Sets the hits of `share`. It must belong to this object, and `hits` must not be lower than before.
  void raise(Share& share, Hits hits) {
    if (is_apart()) apart_.sum = PackedUint<8>(apart_.sum.value() + hits - share.hits.value());
    share.hits = PackedUint<6>(hits);
  }

  template <class Visit>
  void for_each(const Visit& visit) const {
    const Share* shares = is_apart() ? block() : few_;
    const std::uint32_t count = is_apart() ? apart_.places : 2;
    for (std::uint32_t i = 0; i < count; ++i)
      if (shares[i].origin != 0) visit(shares[i]);
  }

  bool empty() const { return few_[0].origin == 0; }

  /// Prefetches the memory that `find` will access. The row itself must already be loaded.
  void prefetch(OriginIndex origin) const {
    if (!is_apart()) return;
    const Share* home = block() + home_of(origin);
    prefetch_at(home);
    prefetch_at(reinterpret_cast<const std::byte*>(home + 1) - 1);  // may be in the next line
  }

  void clear() {
    if (is_apart()) std::free(block());
    *this = Shares{};
  }

 private:
  static constexpr std::uint16_t apart_mark = 0xFFFF;

  /// Replaces the two shares when all shares are in a block.
  struct Apart {
    std::uint16_t mark;  // in the same place as the origin of the first share
    std::uint16_t count;
    std::uint32_t places;  // a power of two
    PackedUint<8> sum;
    PackedUint<8> block;
  };

  bool is_apart() const { return few_[0].origin == apart_mark; }
  Share* block() const { return reinterpret_cast<Share*>(apart_.block.value()); }
  std::uint32_t home_of(OriginIndex origin) const { return origin.value & (apart_.places - 1); }

  Share* find_in_block(OriginIndex origin) {
    std::uint32_t at = home_of(origin);
    for (std::uint32_t looked = 0; looked < apart_.places; ++looked) {
      Share& share = block()[at];
      if (share.origin == origin.value) return &share;
      if (share.origin == 0) return nullptr;
      at = (at + 1) & (apart_.places - 1);
    }
    return nullptr;
  }

  Share& add_to_block(OriginIndex origin) {
    if (!is_apart() || apart_.count == apart_.places) grow();
    ++apart_.count;
    Share& share = free_place(origin);
    share.origin = static_cast<std::uint16_t>(origin.value);
    return share;
  }
  /// There must be a free place.
  Share& free_place(OriginIndex origin) {
    std::uint32_t at = home_of(origin);
    while (block()[at].origin != 0) at = (at + 1) & (apart_.places - 1);
    return block()[at];
  }
  void grow() {
    Shares grown;
    grown.apart_ =
        Apart{.mark = apart_mark, .count = 0, .places = 4, .sum = PackedUint<8>(sum()), .block = {}};
    if (is_apart()) grown.apart_.places = 2 * apart_.places;
    void* memory = std::calloc(grown.apart_.places, sizeof(Share));
    if (memory == nullptr) throw std::bad_alloc();
    grown.apart_.block = PackedUint<8>(reinterpret_cast<std::uintptr_t>(memory));
    for_each([&](const Share& share) {
      ++grown.apart_.count;
      grown.free_place(OriginIndex{share.origin}) = share;
    });
    clear();
    *this = grown;
  }

  union {
    Share few_[2];
    Apart apart_;
  };
};
static_assert(sizeof(Shares) == 28);

}  // namespace starling
