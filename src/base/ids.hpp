/// Numbers that must not be mixed up, each with its own type.
#pragma once

#include <compare>
#include <cstdint>
#include <limits>
#include <utility>

namespace starling {

template <class Tag, class Rep>
struct StrongId {
  Rep value{};

  friend constexpr auto operator<=>(StrongId, StrongId) = default;

  template <class H>
  friend H AbslHashValue(H state, StrongId id) {
    return H::combine(std::move(state), id.value);
  }
};

/// One run of a node process: a random id, drawn at every start. 0 means no origin.
using OriginId = StrongId<struct OriginIdTag, std::uint64_t>;
/// Keyed hash of (domain, rule, window length, principal).
using CounterKey = StrongId<struct CounterKeyTag, std::uint64_t>;
/// floor(wall-clock seconds / window length): the same number on every node.
using WindowId = StrongId<struct WindowIdTag, std::uint64_t>;
/// Publish number at an origin. 0: nothing published yet.
using Version = StrongId<struct VersionTag, std::uint64_t>;
/// No origin publishes more: this is enough for nine years at a million publications per second.
inline constexpr Version version_max{(std::uint64_t{1} << 48) - 1};

/// A row of the local origin table; meaningless outside this process. Row 0 is this node itself.
using OriginIndex = StrongId<struct OriginIndexTag, std::uint32_t>;
inline constexpr OriginIndex own_origin{0};
/// A row of the local table of counters. It holds the counter, and leads to every origin's share of it.
using CounterRow = StrongId<struct CounterRowTag, std::uint32_t>;
inline constexpr CounterRow no_counter_row{std::numeric_limits<std::uint32_t>::max()};

/// A count of hits. Sums saturate: a count never wraps to a small one.
using Hits = std::uint64_t;
inline constexpr Hits hits_max = std::numeric_limits<Hits>::max();

constexpr Hits saturating_add(Hits a, Hits b) {
  return a > hits_max - b ? hits_max : a + b;
}
constexpr Hits saturating_sub(Hits a, Hits b) {
  return a > b ? a - b : 0;
}

inline constexpr Hits hits_per_request_max = 100'000'000'000'000;

struct OriginHits {
  OriginId origin;
  Hits hits = 0;
};

}  // namespace starling
