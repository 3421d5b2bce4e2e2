#pragma once

/// A store without counters: what the publish log names reads as 5 hits, and nothing can be joined.

#include <cstddef>

#include "gossip/store.hpp"

namespace starling {

struct FakeStore final : GossipStore {
  /// Windows differ by counter, so that packets have several groups, or are all this long.
  std::uint32_t window_s = 0;
  mutable std::size_t reads = 0;

  void read(CounterRow counter, OriginIndex, wire::DeltaEntry& entry) const override {
    ++reads;
    entry.key = CounterKey{1000 + counter.value};
    entry.window_s = window_s != 0 ? window_s : 1 + counter.value % 3;
    entry.window_id = WindowId{7};
    entry.count = 5;
  }
  void prefetch(CounterRow) const override {}
  Own own(CounterRow) const override { return {}; }
  Version publish_own(CounterRow, Version, Instant) override { return {}; }
  bool is_long(CounterRow) const override { return false; }
  Version publish_as(CounterRow, OriginIndex, Version, Instant) override { return {}; }
  bool is_saved(const wire::DeltaEntry&) const override { return false; }
  bool has_room() const override { return false; }
  bool is_over(const wire::DeltaEntry&) const override { return false; }
  void join(OriginIndex, std::span<const wire::DeltaEntry>, std::span<Result<Joined>> joined) override {
    for (Result<Joined>& each : joined) each = fail(ErrorCode::table_full);
  }
};

}  // namespace starling
