/// Says of each counter of a calendar limit whose it is: rule, period and caller. `starling usage` reads it.
///
/// Unlike `NameBook` it forgets nothing while the counter may exist, and all nodes have all of it
/// (`log_exchange.hpp`). Rows are kept in the order of their arrival, so whoever has read up to a
/// *position*, a peer or the saved file, finds all that is new behind it. A row may lack the name, if it
/// comes from a file without names. It then moves to the end when the name arrives.
///
/// A *loss* is a row without a caller. It says that counts or names of a rule are missing in an envelope. As
/// a row it reaches all nodes and outlives their restarts, like the list that it makes incomplete.
///
/// A new row may be *held* until its count is published, so that names share packets as counts do. Peers
/// learn nothing of held rows, not even by the digest. So the digests of all nodes are equal between two
/// pushes, although new callers keep coming.
///
/// A row stays in one *slot* of a deque. A hash index finds the slot by the key, and a B-tree by the
/// position. All three grow without a long pause.
#pragma once

#include <absl/container/btree_map.h>

#include <chrono>
#include <cstdint>
#include <deque>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string_view>

#include "base/ids.hpp"
#include "base/rule_room.hpp"
#include "base/time.hpp"
#include "counter/growing_index.hpp"
#include "counter/window.hpp"
#include "wire/messages.hpp"

namespace starling {

class Roster {
 public:
  using Position = std::uint64_t;
  using Term = wire::RosterTerm;
  using Loss = Term::Loss;

  /// The roster's memory for each counter that the table may have.
  static constexpr std::size_t bytes_per_counter = 256;
  static constexpr std::size_t row_bytes = 80;  ///< without its name
  static constexpr std::size_t term_bytes = 128;
  static constexpr std::size_t swept_per_call_max = 2048;
  /// Two or three pages. Pushes are paced, so more would arrive later than their counts.
  static constexpr std::size_t held_rows_max = 64;
  /// For a row whose count is published late, or never.
  static constexpr Duration held_for_max = std::chrono::seconds(1);

  /// The views are valid until the roster changes.
  struct Entry {
    CounterKey key;
    const Term* term = nullptr;
    std::optional<std::string_view> principal = {};
    bool is_own = false;  ///< this node has made it, so no peer has it yet
    bool may_wait = false;  ///< `add` holds this own row
  };
  struct Before {
    bool operator()(const Term& a, const Term& b) const;
  };
  /// With the number of their rows.
  using Terms = std::map<Term, std::size_t, Before>;

  explicit Roster(std::size_t bytes_max);
  /// As in `RuleRoom`, but `sent` has names.
  void set_rules_count(std::size_t count, std::span<const std::string_view> sent = {});

  static Window envelope_of(const Term& term) {
    return {.length_s = term.window_s, .id = WindowId{term.begins_s / term.window_s}};
  }

  /// Does nothing if the entry says nothing new, or is about no period that a table would keep. Without room
  /// it adds a loss instead.
  void add(const Entry& entry, WallTime wall);
  /// Does nothing for a window that is no envelope. An empty `rule` stands for all.
  void add_loss(const Window& envelope, std::string_view rule, Loss loss, WallTime wall);
  std::optional<Entry> find(CounterKey key) const;
  /// Prefetches the slot of the index that `find` will read.
  void prefetch(CounterKey key) const;

  /// Calls `take(entry)` from a position on, until it returns false, `rows_max` rows are read, or `to` is
  /// reached. Returns the position of the first row that was not taken, or `end`.
  template <class Take>
  Position read(Position from, std::size_t rows_max, const Take& take,
                Position to = std::numeric_limits<Position>::max()) const {
    auto at = order_.lower_bound(from);
    for (; at != order_.end() && at->first < to && rows_max > 0 && take(entry_of(rows_[at->second])); ++at)
      --rows_max;
    return at == order_.end() ? end_ : at->first;
  }

  bool holds_rows() const { return held_.count > 0; }
  /// Lets peers have the held rows.
  void release();
  /// Does so after `held_for_max`. Call it a few times a second.
  void release_overdue(Instant now);

  /// Removes some of the rows whose counters have expired. Call it a few times a second.
  void expire(WallTime wall);

  Position end() const { return end_; }
  /// No row before this position is held.
  Position shared_end() const { return holds_rows() ? held_.from : end_; }
  /// All own rows that are not held lie before this position.
  Position own_end() const { return own_end_; }
  /// Equal in rosters with the same rows, apart from held ones.
  std::uint64_t digest() const { return digest_ - held_.digest; }
  const Terms& terms() const { return terms_; }
  std::size_t size() const { return order_.size(); }
  std::size_t bytes() const { return room_.total(); }
  /// Free ones included. Removed rows free their slots, so this is the largest `size` so far.
  std::size_t slots_count() const { return rows_.size(); }

 private:
  using Slot = std::uint32_t;
  static constexpr Slot no_slot = GrowingIndex::none;

  struct Row {
    CounterKey key;
    Position position = 0;
    Terms::iterator term;
    std::unique_ptr<char[]> principal;  // null: not known
    std::uint16_t principal_bytes = 0;
    bool is_own = false;
    Slot next_free = no_slot;  // only in a free slot
  };
  using Order = absl::btree_map<Position, Slot>;
  /// All own rows from a position on.
  struct Held {
    Position from = 0;
    std::size_t count = 0;
    std::uint64_t digest = 0;
    Instant until = never;
  };

  static Entry entry_of(const Row& row);
  static std::uint64_t digest_of(const Row& row);
  Slot slot_of(CounterKey key) const;
  void put(const Entry& entry);
  /// Puts the row into a free slot, and into the index and the order.
  void store(Row row);
  /// If the row is held, this node will not push it.
  void disown_if_held(Row& row);
  Order::iterator erase(Order::iterator at);

  RuleRoom room_;  // bytes
  Terms terms_;
  std::deque<Row> rows_;  // by slot
  Slot first_free_ = no_slot;
  GrowingIndex index_;
  Order order_;
  Position end_ = 0;
  Position own_end_ = 0;
  std::uint64_t digest_ = 0;
  Held held_;
  std::uint64_t next_expiry_ms_ = std::numeric_limits<std::uint64_t>::max();
  std::optional<Position> swept_to_;  // while expired rows are being removed
};

}  // namespace starling
