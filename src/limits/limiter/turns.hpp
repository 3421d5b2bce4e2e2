/// Keeps a node with a fast clock from taking all that an empty bucket gains.
///
/// Under overload that node sees each new token first, so the clients of all others would get nothing. A node
/// that has denied while its peers counted twice its share therefore gets a *turn*: it admits one request on
/// credit. The bucket pays that back before any node admits the next one.
#pragma once

#include <cstdint>
#include <vector>

#include "usage/account.hpp"

namespace starling {

class Turns {
 public:
  /// True if a request of this cost may pass although the bucket is empty.
  bool has_turn(const Account& account, const Balance& balance, Hits cost, std::uint32_t nodes_count) const {
    // Costs that are reported later would make each turn the reason for the next ones.
    if (rows_.empty() || cost == 0 || balance.used() > account.limit + account.limit / 8) return false;
    const Row& row = rows_[place_of(account.counter)];
    return row.is_about(account.counter) && row.missed >= 2 * cost * nodes_count;
  }

  void on_denied(const CounterId& id, const CounterTable& counters) {
    const auto by_peers = [&](const CounterId& each) {
      const CounterTable::Own own = counters.own(counters.find(each));
      return own.value - own.hits;
    };
    rows_.resize(rows_count);
    Row& row = rows_[place_of(id)];
    const Hits seen = by_peers(id);
    const Hits since = saturating_sub(seen + (row.counter == id ? 0 : by_peers(id.previous())), row.seen);
    row = {.counter = id, .seen = seen, .missed = row.is_about(id) ? row.missed + since : 0};
  }
  void on_passed(const CounterId& id) {
    if (!rows_.empty() && rows_[place_of(id)].is_about(id)) rows_[place_of(id)] = {};
  }

 private:
  /// Callers with the same place displace each other, and only wait longer for their turns.
  static constexpr std::size_t rows_count = 4096;
  struct Row {
    CounterId counter;
    Hits seen = 0;    // the hits of peers in it, at the last denial
    Hits missed = 0;  // their hits since the first denial

    bool is_about(const CounterId& id) const { return counter == id || counter == id.previous(); }
  };
  static std::size_t place_of(const CounterId& id) { return id.key.value % rows_count; }

  std::vector<Row> rows_;
};

}  // namespace starling
