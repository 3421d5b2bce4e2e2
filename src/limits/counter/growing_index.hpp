/// Maps a hash to a row number. The index grows with the number of rows without stalling requests.
///
/// This is an open-addressing table of 32-bit slots that doubles when it is full. So a few counters use few
/// lines of memory, and there is space for millions. A slot holds the row and, in the remaining bits, a part
/// of the hash. So of the rows in neighbouring slots nearly always only the right one is read: a lookup costs
/// one line of slots and one row.
///
/// A table that is too full becomes `before_`, and a new one replaces it. Each insertion moves a few of its
/// rows, so that it is empty long before the new one is full. Until then a lookup that fails in the new table
/// continues in the old one. Rows are moved from its end on, and the memory behind them is freed piece by
/// piece, because freeing a table for millions at once takes some milliseconds. An erased row leaves a mark,
/// and marks fill a table too. If the table is full because of marks, the new one has the same size.
///
/// The hard case is a row that wrapped around: there was no free slot between its home slot and the end of
/// the table, so it is at the beginning. If its home slot has already been moved, the search starts at the
/// beginning.
///
/// Source: Knuth, The Art of Computer Programming, volume 3, section 6.4, algorithm L.
#pragma once

#include <bit>
#include <cstdint>
#include <limits>
#include <optional>
#include <utility>

#include "base/check.hpp"
#include "base/zeroed_array.hpp"

namespace starling {

class GrowingIndex {
 public:
  static constexpr std::uint32_t none = std::numeric_limits<std::uint32_t>::max();

  /// Row numbers are below `rows_max`, which must be below 2^31.
  explicit GrowingIndex(std::uint32_t rows_max)
      : row_bits_(static_cast<unsigned>(std::bit_width(rows_max + 1))), slots_(slots_min) {}

  /// The row with this hash for which `is_right(row)` is true, or `none`.
  template <class IsRight>
  std::uint32_t find(std::uint32_t hash, const IsRight& is_right) const {
    const std::uint32_t tag = hash & ~row_mask();
    for (std::size_t at = home_of(hash); slots_[at] != 0; at = next_of(at))
      if (is_wanted(slots_[at], tag, is_right)) return row_in(slots_[at]);
    if (!before_) return none;
    const std::size_t at =
        before_->position_of(hash, [&](std::uint32_t slot) { return is_wanted(slot, tag, is_right); });
    return at == before_->unmoved_count ? none : row_in(before_->slots[at]);
  }

  /// Two steps that predict the result of `find` without reading any row. The prediction may be wrong.
  void prefetch(std::uint32_t hash) const {
    slots_.prefetch(home_of(hash));
    if (before_) before_->slots.prefetch(hash & before_->mask);
  }
  std::uint32_t guess(std::uint32_t hash) const {
    return find(hash, [](std::uint32_t) { return true; });
  }

  /// `row` must not be in the index. `hash_of(row)` returns the hash of any row in it. `bring_near(row)`
  /// prefetches a row whose hash the next insertion needs.
  template <class HashOf, class BringNear>
  void insert(std::uint32_t hash, std::uint32_t row, const HashOf& hash_of, const BringNear& bring_near) {
    if (4 * (std::uint64_t{used_count_} + 1) > 3 * std::uint64_t{slots_.size()}) {
      while (before_) move_some(hash_of, bring_near);
      const bool is_crowded = 2 * std::uint64_t{rows_count_} > std::uint64_t{slots_.size()};
      const std::size_t size = slots_.size();
      before_.emplace(Before{.slots = std::exchange(slots_, Slots(size << (is_crowded ? 1 : 0))),
                             .mask = size - 1,
                             .unmoved_count = size});
      used_count_ = 0;
    }
    if (before_) move_some(hash_of, bring_near);
    put(hash, row);
    ++rows_count_;
  }

  /// `row` must be in the index under this hash.
  void erase(std::uint32_t hash, std::uint32_t row) {
    --rows_count_;
    const std::uint32_t wanted = slot_of(hash, row);
    for (std::size_t at = home_of(hash); slots_[at] != 0; at = next_of(at)) {
      if (slots_[at] != wanted) continue;
      slots_[at] = gone();
      return;
    }
    STARLING_CHECK(before_.has_value());
    before_->slots[before_->position_of(hash, [&](std::uint32_t slot) { return slot == wanted; })] = gone();
  }

  std::size_t slots_count() const { return slots_.size(); }

 private:
  using Slots =
      ZeroedArray<std::uint32_t>;  // 0: empty; else row + 1, and above `row_bits_` a part of the hash
  static constexpr std::size_t slots_min = 1024;
  static constexpr std::size_t moved_per_insertion = 8;
  static_assert(slots_min % moved_per_insertion == 0);
  static constexpr std::size_t given_back_slots = 16'384;  // freed at a time

  struct Before {
    Slots slots;
    std::size_t mask = 0;  // for home slots; from the original number of slots
    // Number of its first slots that are still in use; the rows behind them are in `slots_`.
    std::size_t unmoved_count = 0;

    /// The position of the slot for this hash with `is_it(slot)`; `unmoved_count` if there is none.
    template <class IsIt>
    std::size_t position_of(std::uint32_t hash, const IsIt& is_it) const {
      std::size_t at = hash & mask;
      bool is_round = at >= unmoved_count;
      if (is_round) at = 0;
      while (slots[at] != 0) {
        if (is_it(slots[at])) return at;
        if (++at != unmoved_count) continue;
        if (is_round) break;
        is_round = true;
        at = 0;
      }
      return unmoved_count;
    }
  };

  std::size_t home_of(std::uint32_t hash) const { return hash & (slots_.size() - 1); }
  std::size_t next_of(std::size_t at) const { return (at + 1) & (slots_.size() - 1); }
  std::uint32_t row_mask() const { return none >> (32 - row_bits_); }
  std::uint32_t slot_of(std::uint32_t hash, std::uint32_t row) const {
    return (row + 1) | (hash & ~row_mask());
  }
  std::uint32_t row_in(std::uint32_t slot) const { return (slot & row_mask()) - 1; }
  /// The mark of an erased row; no row has this number.
  std::uint32_t gone() const { return row_mask(); }
  template <class IsRight>
  bool is_wanted(std::uint32_t slot, std::uint32_t tag, const IsRight& is_right) const {
    return (slot & ~row_mask()) == tag && slot != gone() && is_right(row_in(slot));
  }

  void put(std::uint32_t hash, std::uint32_t row) {
    std::size_t at = home_of(hash);
    while (slots_[at] != 0 && slots_[at] != gone()) at = next_of(at);
    if (slots_[at] == 0) ++used_count_;
    slots_[at] = slot_of(hash, row);
  }

  template <class HashOf, class BringNear>
  void move_some(const HashOf& hash_of, const BringNear& bring_near) {
    std::size_t& unmoved = before_->unmoved_count;
    for (std::size_t moved = 0; moved < moved_per_insertion; ++moved) {
      const std::uint32_t slot = before_->slots[--unmoved];
      if (slot != 0 && slot != gone()) put(hash_of(row_in(slot)), row_in(slot));
    }
    if (unmoved == 0) {
      before_.reset();
      return;
    }
    if (unmoved % given_back_slots == 0) before_->slots.shrink(unmoved);
    // These rows are scattered over memory, and there is time to load them until the next insertion.
    for (std::size_t at = unmoved - moved_per_insertion; at < unmoved; ++at) {
      const std::uint32_t slot = before_->slots[at];
      if (slot != 0 && slot != gone()) bring_near(row_in(slot));
    }
  }

  unsigned row_bits_;
  Slots slots_;
  std::optional<Before> before_;
  std::uint32_t used_count_ = 0;  // slots in use in `slots_`, marks included
  std::uint32_t rows_count_ = 0;
};

}  // namespace starling
