#include "gossip/delta_pager.hpp"

#include <algorithm>

#include "wire/codec.hpp"

namespace starling {
namespace {

/// Number of counters that are prefetched before the first is read; more than a packet holds.
constexpr std::size_t ahead_max = 80;

}  // namespace

bool DeltaPager::fill_newest(const PublishLog& log, OriginIndex origin, const Range& range,
                             wire::Delta& out) const {
  out.entries.clear();
  out.to = range.to;
  out.from = range.from_min;
  std::size_t ahead = 0;
  log.descend(range.from_min, [&](Version, CounterRow counter) {
    store_.prefetch(counter);
    return ++ahead < ahead_max;
  });
  wire::DeltaSize size(range.from_min);
  std::size_t repeats = 0;
  bool covered = true;
  log.descend(range.from_min, [&](Version version, CounterRow counter) {
    const bool repeat = version <= range.sent;
    wire::DeltaEntry next{.version = version};
    store_.read(counter, origin, next);
    if ((repeat && repeats == repeats_max) || !size.add(next)) {
      covered = repeat;
      out.from = version;  // this entry is not included, so the range begins after it
      return false;
    }
    repeats += repeat ? 1 : 0;
    out.entries.push_back(next);
    return true;
  });
  std::reverse(out.entries.begin(), out.entries.end());
  return covered;
}

void DeltaPager::fill_page(const PublishLog& log, OriginIndex origin, Version from, Version to_max,
                           wire::Delta& out) const {
  out.entries.clear();
  out.from = from;
  out.to = to_max;
  std::size_t ahead = 0;
  log.ascend(from, [&](Version, CounterRow counter) {
    store_.prefetch(counter);
    return ++ahead < ahead_max;
  });
  wire::DeltaSize size(from);
  log.ascend(from, [&](Version version, CounterRow counter) {
    if (version > to_max) return false;
    wire::DeltaEntry next{.version = version};
    store_.read(counter, origin, next);
    if (!size.add(next)) {
      out.to = out.entries.back().version;
      return false;
    }
    out.entries.push_back(next);
    return true;
  });
}

}  // namespace starling
