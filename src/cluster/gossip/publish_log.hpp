/// Lists the counters of one origin in the order in which the origin published them: a map from version to
/// counter.
///
/// Each counter is listed once, at the version of its last publication; a new publication moves it. So
/// "everything published after v" is a walk over the end of the log. It costs as much as has changed, however
/// large the table is. A log that is cut off at some version is still a correct answer up to that version
/// (the rule of Scuttlebutt).
///
/// Versions are consecutive numbers, so the log is an array with holes, cut into runs of 64 versions. In a
/// new run each counter is at the place of its version, and moving it costs two writes. When half of a run's
/// places are free, the run is packed. A counter takes 5 bytes where counters are published once, one after
/// the other; about 10 bytes where they are published repeatedly; and 64 bytes where it is the last one in
/// its run.
///
/// The logs of other origins are built in the same way, from the versions in their packets. So any node that
/// holds an origin's counts can pass them on when the origin is gone.
#pragma once

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "base/ids.hpp"
#include "base/packed_uint.hpp"
#include "base/prefetch.hpp"

namespace starling {

class PublishLog {
 public:
  /// Moves the counter from version `from` (0: it was not listed) to version `to`. Two counters with the same
  /// version are an error of the origin, or a forgery. Then the later one takes the place; the other still
  /// counts for `size`, but is not visited.
  void move(CounterRow counter, Version from, Version to);
  /// Removes the counter, which was last moved to `version` (0: never).
  void remove(CounterRow counter, Version version);
  /// Prefetch the memory that `move` from this version will access. There are two steps, because the run
  /// holds the address of the place. To move many counters, call the first step for all of them, then the
  /// second.
  void prefetch_run(Version from) const {
    const std::size_t at = guess_position_of(run_of(from));
    if (at < runs_.size()) prefetch_at(&runs_[at]);
  }
  void prefetch_place(Version from) const {
    const std::size_t at = guess_position_of(run_of(from));
    if (at >= runs_.size()) return;
    // In a packed run the counters are assumed to be spread evenly.
    const Run& run = runs_[at];
    prefetch_at(run.counters.get() + static_cast<std::size_t>(place_of(from)) * run.places / run_versions);
  }

  bool empty() const { return size_ == 0; }
  /// Number of counters, including those that lost their place (see `move`).
  std::size_t size() const { return size_; }
  /// The highest version in the log; 0 if it is empty.
  Version newest() const;

  /// Calls `visit(version, counter)` for each version above `after`, in ascending order, until it returns
  /// false.
  template <class Visit>
  void ascend(Version after, const Visit& visit) const {
    const Version first{after.value + 1};
    for (std::size_t at = position_of(run_of(first)); at < runs_.size(); ++at) {
      const Run& run = runs_[at];
      std::uint64_t there = run.there;
      if (run.number.value() == run_of(first)) there &= ~std::uint64_t{0} << place_of(first);
      for (; there != 0; there &= there - 1) {
        const int place = std::countr_zero(there);
        if (!visit(run.version_at(place), run.counters[run.index_of(place)])) return;
      }
    }
  }

  /// The same in descending order.
  template <class Visit>
  void descend(Version above, const Visit& visit) const {
    for (std::size_t at = runs_.size(); at-- > 0;) {
      const Run& run = runs_[at];
      for (std::uint64_t there = run.there; there != 0;) {
        const int place = 63 - std::countl_zero(there);
        const Version told = run.version_at(place);
        if (told <= above || !visit(told, run.counters[run.index_of(place)])) return;
        there ^= std::uint64_t{1} << place;
      }
    }
  }

  /// Hash of the set of versions above `version`; 0 if there are none. Costs a walk over these versions,
  /// except when a recent long walk had the same start: its hash is kept up to date.
  std::uint64_t hash_above(Version version) const;

 private:
  static constexpr std::size_t short_walk_steps = 256;

  static constexpr std::size_t run_versions = 64;

  /// 64 consecutive versions; any of them may be free.
  struct Run {
    PackedUint<6> number;  // version / 64
    std::uint8_t places = 0;
    std::uint8_t count = 0;                  // of the versions in use
    std::uint64_t there = 0;                 // bit i: the i-th version is in use
    std::unique_ptr<CounterRow[]> counters;  // each at the place of its version, or packed into fewer places

    bool has(int place) const { return (there >> place & 1) != 0; }
    /// Index in `counters` of the counter at `place`.
    std::size_t index_of(int place) const {
      if (places == run_versions) return static_cast<std::size_t>(place);
      return static_cast<std::size_t>(std::popcount(there & ((std::uint64_t{1} << place) - 1)));
    }
    Version version_at(int place) const {
      return Version{number.value() * run_versions + static_cast<std::uint64_t>(place)};
    }
    void pack_if_sparse();
    void unpack();
  };
  static std::uint64_t run_of(Version told) { return told.value / run_versions; }
  static int place_of(Version told) { return static_cast<int>(told.value % run_versions); }

  /// Index in `runs_` of the run with this number, or of the first run after it.
  std::size_t position_of(std::uint64_t number) const;
  /// The same if no run is missing between this one and the last, which is the usual case. Reads only the
  /// last run. The result may be past the end.
  std::size_t guess_position_of(std::uint64_t number) const {
    return runs_.empty() ? 0 : runs_.size() - 1 - (runs_.back().number.value() - number);
  }
  Run& run_for(std::uint64_t number);
  void begin_filling(Run& run);
  void put(Version version, CounterRow counter);
  void clear(Version version, CounterRow counter);
  /// The version `told` was added or removed: updates the kept hashes.
  void note(Version told) {
    if (told > kept_lowest_) change_kept(told);
  }
  void change_kept(Version version);

  std::vector<Run> runs_;       // by number, ascending; the last one is never empty
  std::size_t runs_empty_ = 0;  // number of runs without any version in use
  std::uint64_t filling_ = 0;   // number of the run that was unpacked last
  std::size_t size_ = 0;

  /// Hashes that took a long walk are kept up to date from then on. A node whose table was full claims an
  /// origin's versions only up to the first refused one, and sends the hash of the versions above it in every
  /// heartbeat. Those may be as many as the table holds.
  struct KeptHash {
    Version above{hits_max};
    std::uint64_t hash = 0;
  };
  mutable std::array<KeptHash, 2> kept_;  // the newest first
  mutable Version kept_lowest_{hits_max};
};

}  // namespace starling
