/// Knows how many hits of a counter can belong to requests that are still open (`outcomes.hpp`).
///
/// A node knows its own open requests. Peers do not tell theirs, because that would double the rows and
/// packets of a login. But a request is open for at most its `lease`. So no request of a peer is open if no
/// hit of a peer has arrived for that long.
#pragma once

#include <cstdint>
#include <cstdlib>

#include "base/hash_tables.hpp"
#include "base/row_array.hpp"
#include "usage/account.hpp"
#include "usage/cluster_state.hpp"

namespace starling {

class OpenHits {
 public:
  explicit OpenHits(std::size_t rows_max) : heard_at_s_(rows_max) {}

  /// Without a rule that needs it, merging costs no more time or memory.
  void set_needed(bool is_needed) { is_needed_ = is_needed; }

  void on_opened(CounterKey key, Hits hits) { own_[key] += hits; }
  void on_closed(CounterKey key, Hits hits) {
    if ((own_[key] -= hits) == 0) own_.erase(key);
  }
  /// A peer has counted hits in the row, or is about to give some back.
  void on_heard(CounterRow row, WallTime wall) {
    if (is_needed_ && row != no_counter_row) heard_at_s_[row.value] = seconds_of(wall);
  }

  /// `hits_max` if peers may have open requests.
  Hits at_most(const Account& account, const ClusterState& cluster, const CounterTable& counters) const {
    const auto is_recent = [&](const CounterId& id) {
      const CounterRow row = counters.find(id);
      return row != no_counter_row && std::abs(std::int64_t{seconds_of(cluster.wall)} -
                                               heard_at_s_[row.value]) <= account.holder.lease_s;
    };
    // A single node has got all other hits from its saved files.
    if (cluster.has_had_peers && (is_recent(account.counter) || is_recent(account.counter.previous())))
      return hits_max;
    const auto own = own_.find(account.counter.key);
    return own == own_.end() ? 0 : own->second;
  }

 private:
  static std::uint32_t seconds_of(WallTime wall) {
    return static_cast<std::uint32_t>(ms_since_epoch(wall) / 1000);
  }

  bool is_needed_ = false;
  absl::flat_hash_map<CounterKey, Hits> own_;  // bounded by the open calls
  RowArray<std::uint32_t> heard_at_s_;         // by row
};

}  // namespace starling
