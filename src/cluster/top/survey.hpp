/// Reads the counters of each window once after it has ended, and sums them up by limit.
///
/// The table keeps a window for another length, with the counts of all nodes. So each node knows what the
/// callers of the whole cluster use, without a packet and without work on the path of a request.
///
/// Calendar periods end at different times for different callers. Their counters are read again and again,
/// which also finds the budgets that are nearly used.
#pragma once

#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "base/slice.hpp"
#include "top/counter_reader.hpp"
#include "top/use_profile.hpp"

namespace starling {

class Survey {
 public:
  static constexpr std::size_t limits_max = 2'000;

  /// All arguments must outlive this.
  Survey(const CounterTable& counters, Limiter& limiter, CounterReader& reader, const Roster& roster,
         SliceClock clock)
      : counters_(counters), limiter_(limiter), reader_(reader), roster_(roster), clock_(clock) {}

  /// Call it a few times a second, and at `next_deadline()`.
  void read_slice(const ClusterState& around);
  Instant next_deadline() const { return next_slice_; }

  /// One for each limit of the rule that has windows, without the names of callers.
  std::vector<Suggestion> suggest(const SuggestQuery& query, WallTime wall);
  std::vector<Nearness> nearness();

 private:
  struct Watched {
    RuleTag tag;
    Limit limit;
    bool is_learning = false;
    bool is_sent = false;  // then `limit` has the amount of only one caller
    UseProfile profile;
    Nearness nearness;
    std::uint64_t cut_off = 0;
    std::uint64_t limit_unknown = 0;
    bool is_incomplete = false;
    std::uint64_t since_s = 0;  // the beginning of the first sample
    std::uint64_t until_s = 0;  // what has ended by then is read
    // Of the reading that goes on.
    std::vector<CounterTable::Walk> walks;
    std::uint64_t reading_until_s = 0;
    Nearness::Budgets budgets;
    Instant next_reading{};  // of a calendar limit
  };

  void follow_rules();
  void begin_if_due(Watched& watched, const ClusterState& around) const;
  /// Returns false if the slice is over before the limit is read.
  bool read(Watched& watched, Slice& slice) const;
  /// A calendar row is looked up in three indexes. This lets the cache misses of the next rows overlap.
  void prefetch_step(CounterTable::Walk walk) const;
  void read_period(Watched& watched, const CounterId& id) const;
  void add(Watched& watched, const CounterId& id, UseProfile::Sample sample, std::uint64_t began_s) const;

  const CounterTable& counters_;
  Limiter& limiter_;
  CounterReader& reader_;
  const Roster& roster_;
  SliceClock clock_;
  Instant next_slice_ = never;
  std::optional<std::uint64_t> changes_count_;  // of the limiter
  // Short windows first, because they expire first.
  std::map<std::pair<std::uint32_t, RuleTag>, Watched> watched_;
  std::size_t capacity_ = 0;  // of each `PeakSketch`
};

}  // namespace starling
