/// A table of fixed size that keeps the heaviest counters of a stream.
///
/// One row for every counter is not possible: a flood of invented callers would fill any table. In the
/// Space-Saving algorithm a counter that has a row adds to it. Another one takes a free row, or else replaces
/// the row with the smallest weight and inherits that weight as the possible error of its own. So a counter
/// with more than (all weight) / (rows) is always in the table. What a row has counted since it got its
/// counter is a lower bound, and exact for the counters that matter.
///
/// The lightest row is at the top of a heap of row numbers, and each row knows its place in the heap. So an
/// update costs one lookup and at most log2(rows) swaps of two numbers, without an allocation.
///
/// Source: Metwally, Agrawal, El Abbadi, "Efficient computation of frequent and top-k elements in data
/// streams" (2005); weighted as in Berinde et al., "Space-optimal heavy hitters" (2010).
#pragma once

#include <algorithm>
#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include "base/check.hpp"
#include "base/hash_tables.hpp"
#include "counter/row_ids.hpp"

namespace starling {

/// `Row` has the members `counter` and `missed_max`, and `weight()`, which includes the latter.
template <class Row>
class HeavyHitters {
 public:
  explicit HeavyHitters(std::size_t rows_max) : rows_max_(rows_max) {
    STARLING_CHECK(rows_max > 0);
    rows_.reserve(rows_max);
    heap_.reserve(rows_max);
    places_.reserve(rows_max);
    index_.reserve(rows_max + 1);  // a new counter is inserted before the replaced one is erased
  }

  /// Calls `change(row)`, which must not lower the weight. Returns true if the counter had no row before.
  template <class Change>
  bool update(const CounterId& counter, const Change& change) {
    const auto [found, is_new] = index_.try_emplace(counter, 0);
    if (is_new && rows_.size() < rows_max_) {
      found->second = static_cast<std::uint32_t>(rows_.size());
      rows_.push_back(Row{.counter = counter});
      heap_.push_back(found->second);
      places_.push_back(found->second);
    } else if (is_new) {
      found->second = heap_.front();
      Row& lightest = rows_[heap_.front()];
      index_.erase(lightest.counter);  // `found` stays valid: erasing moves no other entry
      lightest = Row{.counter = counter, .missed_max = lightest.weight()};
    }
    const std::uint32_t at = found->second;
    change(rows_[at]);
    sift_down(places_[at]);
    if (is_new) sift_up(places_[at]);
    return is_new;
  }

  template <class Goes>
  void erase_if(const Goes& goes) {
    if (std::erase_if(rows_, goes) == 0) return;
    // A sorted array is a valid heap.
    std::sort(rows_.begin(), rows_.end(), [](const Row& a, const Row& b) { return a.weight() < b.weight(); });
    index_.clear();
    heap_.clear();
    places_.clear();
    for (std::uint32_t at = 0; at < rows_.size(); ++at) {
      index_.emplace(rows_[at].counter, at);
      heap_.push_back(at);
      places_.push_back(at);
    }
  }

  std::span<const Row> rows() const { return rows_; }
  /// Null if the counter has no row.
  const Row* find(const CounterId& counter) const {
    const auto found = index_.find(counter);
    return found == index_.end() ? nullptr : &rows_[found->second];
  }

 private:
  Hits weight_at(std::uint32_t place) const { return rows_[heap_[place]].weight(); }
  void swap_places(std::uint32_t a, std::uint32_t b) {
    std::swap(heap_[a], heap_[b]);
    places_[heap_[a]] = a;
    places_[heap_[b]] = b;
  }
  void sift_down(std::uint32_t place) {
    const auto count = static_cast<std::uint32_t>(heap_.size());
    for (;;) {
      std::uint32_t lightest = place;
      for (const std::uint32_t child : {2 * place + 1, 2 * place + 2})
        if (child < count && weight_at(child) < weight_at(lightest)) lightest = child;
      if (lightest == place) return;
      swap_places(place, lightest);
      place = lightest;
    }
  }
  void sift_up(std::uint32_t place) {
    while (place > 0 && weight_at(place) < weight_at((place - 1) / 2)) {
      swap_places(place, (place - 1) / 2);
      place = (place - 1) / 2;
    }
  }

  std::size_t rows_max_;
  std::vector<Row> rows_;
  std::vector<std::uint32_t> heap_;    // row numbers: no row weighs less than its parent
  std::vector<std::uint32_t> places_;  // position of each row in `heap_`
  absl::flat_hash_map<CounterId, std::uint32_t> index_;
};

}  // namespace starling
