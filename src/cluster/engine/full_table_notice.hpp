/// Tells the host that a table is full, at most once in ten seconds.
#pragma once

#include <chrono>
#include <utility>

#include "base/effects.hpp"
#include "counter/counter_table.hpp"
#include "engine/engine_tallies.hpp"

namespace starling {

class FullTableNotice {
 public:
  static constexpr Duration interval = std::chrono::seconds(10);

  /// Both must outlive this.
  FullTableNotice(const EngineTallies& tallies, const CounterTable& counters)
      : tallies_(tallies), counters_(counters) {}

  /// True if a table has refused something since the last notice.
  bool is_pending() const { return tallies_.full_table_count() != noticed_count_; }

  void on_tick(Instant now, Effects& effects) {
    if (!is_pending() || now - noticed_at_ < interval) return;
    noticed_count_ = tallies_.full_table_count();
    noticed_at_ = now;

    // If no counter was refused, it was the table of peers, addresses or origins.
    const std::uint64_t refused = tallies_.counts().counters_refused + counters_.refused_count();
    if (std::exchange(noticed_counters_, refused) == refused)
      return effects.notify({.kind = Notice::Kind::peer_table_full, .detail = 1});
    effects.notify({.kind = Notice::Kind::counter_table_full,
                    .detail = static_cast<std::int64_t>(counters_.use().counters)});
  }

 private:
  const EngineTallies& tallies_;
  const CounterTable& counters_;
  Instant noticed_at_;
  std::uint64_t noticed_count_ = 0;     // `full_table_count` at that time
  std::uint64_t noticed_counters_ = 0;  // refused counters at that time
};

}  // namespace starling
