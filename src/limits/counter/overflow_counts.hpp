/// Counts the heavy callers among those for which the counter table has no room.
///
/// Each flooded rule gets a small table that keeps the counters with the most requests
/// (`heavy_hitters.hpp`). A row has only the hits of its own caller, so nobody is denied for the hits of
/// others. These counts stay on this node, so a heavy caller gets its limit once on each node.
///
/// Real counters for these callers would need space that a flood can fill.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>

#include "counter/heavy_hitters.hpp"

namespace starling {

class OverflowCounts {
 public:
  /// A request adds a row for each limit of its rule. With 8 limits, a caller with 1 in 512 requests stays.
  static constexpr std::size_t rows_max = 4096;
  /// Rules whose tags are equal modulo this share a table.
  static constexpr std::size_t tables_max = 32;

  bool empty() const { return tables_count_ == 0; }
  Hits hits(const CounterId& id) const;
  /// Notes one request, and adds its hits. Returns true if the counter had a row before.
  bool add(const CounterId& id, Hits hits);
  void give_back(const CounterId& id, Hits hits);
  /// Frees the tables whose windows are all over.
  void expire(WallTime wall);

 private:
  struct Row {
    CounterId counter;
    Hits missed_max = 0;
    Hits requests = 0;
    Hits hits = 0;

    Hits weight() const { return missed_max + requests; }
  };
  struct Table {
    HeavyHitters<Row> rows{rows_max};
    std::uint64_t needed_until_ms = 0;
  };

  static std::size_t place_of(const CounterId& id) { return id.label.rule().value % tables_max; }

  std::array<std::unique_ptr<Table>, tables_max> tables_;
  std::size_t tables_count_ = 0;
};

}  // namespace starling
