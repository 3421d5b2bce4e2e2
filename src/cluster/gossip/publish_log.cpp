#include "gossip/publish_log.hpp"

#include <algorithm>
#include <utility>

namespace starling {
namespace {

/// The finaliser of SplitMix64. A version identifies what was published, so hashing the version is enough.
std::uint64_t hash_of(Version version) {
  std::uint64_t word = version.value + 0x9e3779b97f4a7c15;
  word = (word ^ (word >> 30)) * 0xbf58476d1ce4e5b9;
  word = (word ^ (word >> 27)) * 0x94d049bb133111eb;
  return word ^ (word >> 31);
}

}  // namespace

void PublishLog::Run::pack_if_sparse() {
  if (2 * count > places) return;
  std::unique_ptr<CounterRow[]> packed(count == 0 ? nullptr : new CounterRow[count]);
  std::size_t next = 0;
  std::size_t at = 0;
  for (std::uint64_t left = there; left != 0; left &= left - 1)
    packed[next++] =
        counters[places == run_versions ? static_cast<std::size_t>(std::countr_zero(left)) : at++];
  counters = std::move(packed);
  places = count;
}

void PublishLog::Run::unpack() {
  std::unique_ptr<CounterRow[]> spread(new CounterRow[run_versions]);
  std::size_t at = 0;
  for (std::uint64_t left = there; left != 0; left &= left - 1)
    spread[std::countr_zero(left)] = counters[at++];
  counters = std::move(spread);
  places = run_versions;
}

std::size_t PublishLog::position_of(std::uint64_t number) const {
  if (runs_.empty() || number > runs_.back().number.value()) return runs_.size();
  const std::size_t guess = guess_position_of(number);
  if (guess < runs_.size() && runs_[guess].number.value() == number) return guess;
  const auto found =
      std::lower_bound(runs_.begin(), runs_.end(), number,
                       [](const Run& run, std::uint64_t wanted) { return run.number.value() < wanted; });
  return static_cast<std::size_t>(found - runs_.begin());
}

PublishLog::Run& PublishLog::run_for(std::uint64_t number) {
  if (!runs_.empty() && runs_.back().number.value() == number) return runs_.back();  // nearly always
  const std::size_t at = position_of(number);
  if (at < runs_.size() && runs_[at].number.value() == number) return runs_[at];
  ++runs_empty_;
  return *runs_.insert(runs_.begin() + static_cast<std::ptrdiff_t>(at), Run{.number = PackedUint<6>(number)});
}

/// Makes `run` the one that is being filled, with one place per version: the next versions will most likely
/// fall into it too. The run before it hardly grows any more, so it is packed if it is sparse.
void PublishLog::begin_filling(Run& run) {
  const std::size_t before = position_of(filling_);
  if (before < runs_.size() && runs_[before].number.value() == filling_) runs_[before].pack_if_sparse();
  filling_ = run.number.value();
  run.unpack();
}

void PublishLog::move(CounterRow counter, Version from, Version to) {
  if (from == Version{})
    ++size_;
  else
    clear(from, counter);
  put(to, counter);
}

void PublishLog::remove(CounterRow counter, Version version) {
  if (version == Version{}) return;
  clear(version, counter);
  --size_;
}

void PublishLog::put(Version version, CounterRow counter) {
  Run& run = run_for(run_of(version));
  const int place = place_of(version);
  if (run.places != run_versions) begin_filling(run);
  run.counters[static_cast<std::size_t>(place)] = counter;
  if (run.has(place)) return;
  if (run.count++ == 0) --runs_empty_;
  run.there |= std::uint64_t{1} << place;
  note(version);
}

/// Does nothing if another counter has this version.
void PublishLog::clear(Version version, CounterRow counter) {
  const std::size_t found = position_of(run_of(version));
  if (found == runs_.size() || runs_[found].number.value() != run_of(version)) return;
  Run& run = runs_[found];
  const int place = place_of(version);
  const std::size_t at = run.index_of(place);
  if (!run.has(place) || run.counters[at] != counter) return;
  run.there ^= std::uint64_t{1} << place;
  --run.count;
  note(version);
  if (run.places != run_versions)
    std::copy(&run.counters[at + 1], &run.counters[run.count + 1], &run.counters[at]);
  if (run.number.value() != filling_ || run.count == 0) run.pack_if_sparse();
  if (run.count != 0) return;
  ++runs_empty_;
  for (; !runs_.empty() && runs_.back().count == 0; --runs_empty_) runs_.pop_back();
  // Empty runs in the middle stay while they are few, so that the runs behind them are not moved each time.
  if (runs_empty_ <= runs_.size() / 2) return;
  std::erase_if(runs_, [](const Run& each) { return each.count == 0; });
  runs_empty_ = 0;
}

Version PublishLog::newest() const {
  if (runs_.empty()) return Version{};
  return runs_.back().version_at(63 - std::countl_zero(runs_.back().there));
}

void PublishLog::change_kept(Version version) {
  for (KeptHash& kept : kept_)
    if (version > kept.above) kept.hash ^= hash_of(version);
}

std::uint64_t PublishLog::hash_above(Version version) const {
  for (const KeptHash& kept : kept_)
    if (kept.above == version) return kept.hash;
  std::uint64_t hash = 0;
  std::size_t steps = 0;
  descend(version, [&](Version each, CounterRow) {
    hash ^= hash_of(each);
    ++steps;
    return true;
  });
  if (steps > short_walk_steps) {
    kept_[1] = kept_[0];
    kept_[0] = {.above = version, .hash = hash};
    kept_lowest_ = std::min(kept_[0].above, kept_[1].above);
  }
  return hash;
}

}  // namespace starling
