/// What a watcher remembers: the unpublished hits of each node, for the counters that it watches.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/hash_tables.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"
#include "wire/messages.hpp"

namespace starling {

class HintTable {
 public:
  /// Further hints get an alarm at once. So a flood costs packets, and makes no limit less exact.
  static constexpr std::size_t hints_max = 65'536;

  /// A node should publish its hits in this row.
  struct Alarm {
    OriginId to;
    std::uint32_t row = 0;
  };
  /// A hint replaces the sender's last one for the counter. If their sum `is_alarming`, each sender gets an
  /// element of `alarms`.
  void add(OriginId sender, const wire::Hint& hint, std::uint32_t nodes_count, Instant now,
           std::vector<Alarm>& alarms);
  /// The sender has published its hits before their time.
  void on_published(OriginId sender, std::uint64_t counter);
  /// Drops the hints whose hits are published by now.
  void expire(Instant now);
  std::size_t size() const { return size_; }

 private:
  struct Kept {
    OriginId sender;
    Instant until;
    std::uint32_t row = 0;
    std::uint16_t hits = 0;
    bool is_alarmed = false;
  };

  absl::flat_hash_map<std::uint64_t, std::vector<Kept>> by_counter_;
  std::size_t size_ = 0;
};

}  // namespace starling
