#include "counter/counter_table.hpp"

#include <array>
#include <iterator>

#include "base/check.hpp"

namespace starling {
namespace {

constexpr std::uint32_t headroom_max = 1024;

std::size_t crowded_from(std::uint32_t places) {
  return places - std::min(places / 8, headroom_max);
}

}  // namespace

CounterTable::CounterTable(Options options)
    : options_(options),
      index_(options.counters_max),
      counters_(options.counters_max),
      windows_(options.counters_max),
      counters_crowded_(crowded_from(options.counters_max)),
      components_crowded_(crowded_from(options.components_max)) {
  STARLING_CHECK(options.counters_max > 0 && options.counters_max < none / 2);
  STARLING_CHECK(options.components_max > 0 && options.components_max < none);
}

CounterTable::~CounterTable() {
  for (std::uint32_t row = 0; row < counters_used_; ++row) counters_[row].others.clear();
}

std::uint32_t CounterTable::window_row(const Window& window) {
  const auto [bucket, fresh] =
      buckets_.try_emplace(Bucket{options_.retention.expires_ms(window), window}, free_window_);
  if (!fresh) return bucket->second;
  ++windows_begun_;
  // There are never more windows with counters than counters, so a row is always free.
  if (free_window_ == none)
    bucket->second = windows_used_++;
  else
    free_window_ = windows_[free_window_].first;
  windows_[bucket->second] = LiveWindow{.window = window, .first = none};
  return bucket->second;
}

Result<CounterRow> CounterTable::insert(const CounterId& id, WallTime wall) {
  if (!options_.retention.accepts(id.window, wall)) return fail(ErrorCode::window_out_of_range);
  if (counters_full()) return refuse();
  std::uint32_t row = free_counter_;
  if (row != none)
    free_counter_ = counters_[row].next;
  else
    row = counters_used_++;
  // Nearly every new counter belongs to the same window as the previous one.
  if (windows_[newest_window_].window != id.window) newest_window_ = window_row(id.window);
  LiveWindow& window = windows_[newest_window_];
  counters_[row] = Counter{.key = id.key.value, .window = newest_window_, .next = window.first};
  window.first = row;
  index_.insert(
      hash_of(id), row, [this](std::uint32_t each) { return hash_of(id_of(each)); },
      [this](std::uint32_t each) { counters_.prefetch(each); });
  ++counters_count_;
  return CounterRow{row};
}

[[gnu::noinline]] Result<CounterRow> CounterTable::refuse_own(const Window& window) {
  if (is_kept_longer(window.length_s)) losses_.uncounted.insert(window);
  return refuse();
}

Result<CounterRow> CounterTable::add_first_own(CounterRow row, const CounterId& id, Hits hits,
                                               WallTime wall) {
  if (!has_room_for_own(row)) [[unlikely]]
    return refuse_own(id.window);
  if (row == no_counter_row) {
    const auto inserted = insert(id, wall);
    if (!inserted) return inserted;
    row = *inserted;
  }
  Counter& counter = counters_[row.value];
  counter.has_own = true;
  counter.own = PackedUint<6>(capped(hits));
  ++components_count_;
  return row;
}

Version CounterTable::publish_own(CounterRow row, Version version) {
  Counter& counter = counters_[row.value];
  const Version before{counter.own_version.value()};
  counter.own_published = counter.own;
  counter.own_version = PackedUint<6>(version.value);
  return before;
}

Version CounterTable::publish_as(CounterRow row, OriginIndex heir, Version version) {
  Counter& counter = counters_[row.value];
  Shares::Share* share = counter.others.find(heir);
  if (share == nullptr) {
    // Even in a full table: the hits are counted already, and must not stay untold.
    share = &counter.others.add(heir);
    ++components_count_;
  }
  counter.others.raise(*share, capped(saturating_add(share->hits.value(), counter.own.value())));
  counter.own = {};
  const Version before{share->version.value()};
  share->version = PackedUint<6>(version.value);
  return before;
}

Result<CounterTable::Joined> CounterTable::join(CounterRow guess, OriginIndex origin, const CounterId& id,
                                                Hits hits, Version version, WallTime wall) {
  STARLING_CHECK(origin != own_origin && version <= version_max);
  CounterRow row = guess != no_counter_row && is_of(guess.value, id) ? guess : find(id);
  Shares::Share* share = row == no_counter_row ? nullptr : counters_[row.value].others.find(origin);
  if (share == nullptr) {
    // A known counter is merged even when there is no space for new counters; it needs one component at most.
    if (components_full()) return refuse();
    if (row == no_counter_row) {
      const auto inserted = insert(id, wall);
      if (!inserted) return tl::unexpected(inserted.error());
      row = *inserted;
    }
    share = &counters_[row.value].others.add(origin);
    ++components_count_;
  }
  if (capped(hits) > share->hits.value()) counters_[row.value].others.raise(*share, capped(hits));
  const Version before{share->version.value()};
  if (version > before) share->version = PackedUint<6>(version.value);
  return Joined{.counter = row, .published_before = before};
}

void CounterTable::expect(OriginIndex origin, std::span<const CounterId> ids,
                          std::span<CounterRow> rows) const {
  STARLING_CHECK(ids.size() <= expected_max && ids.size() == rows.size());
  std::array<std::uint32_t, expected_max> hashes{};
  for (std::size_t i = 0; i < ids.size(); ++i) {
    hashes[i] = hash_of(ids[i]);
    index_.prefetch(hashes[i]);
  }
  std::uint32_t next_new = free_counter_ == none ? counters_used_ : free_counter_;
  for (std::size_t i = 0; i < ids.size(); ++i) {
    rows[i] = CounterRow{index_.guess(hashes[i])};
    // Of the list of free rows, only the first is known before it is taken.
    if (rows[i] == no_counter_row) counters_.prefetch(free_counter_ == none ? next_new++ : next_new);
    counters_.prefetch(rows[i].value);
  }
  for (const CounterRow row : rows)
    if (row != no_counter_row) counters_[row.value].others.prefetch(origin);
}

Component CounterTable::component(CounterRow row, OriginIndex origin) const {
  const Counter& counter = counters_[row.value];
  if (origin == own_origin)
    return {id_of(row.value), own_origin, counter.own.value(), Version{counter.own_version.value()}};
  const Shares::Share* share = counter.others.find(origin);
  STARLING_CHECK(share != nullptr);
  return {id_of(row.value), origin, share->hits.value(), Version{share->version.value()}};
}

void CounterTable::for_each_component(const CounterId& id,
                                      const std::function<void(const Component&)>& visit) const {
  const CounterRow row = find(id);
  if (row == no_counter_row) return;
  const Counter& counter = counters_[row.value];
  if (counter.has_own) visit(component(row, own_origin));
  counter.others.for_each([&](const Shares::Share& share) {
    visit({id, OriginIndex{share.origin}, share.hits.value(), Version{share.version.value()}});
  });
}

void CounterTable::release(std::uint32_t row, const Forget& forget) {
  Counter& counter = counters_[row];
  if (counter.has_own) {
    forget(CounterRow{row}, own_origin, Version{counter.own_version.value()});
    --components_count_;
  }
  counter.others.for_each([&](const Shares::Share& share) {
    forget(CounterRow{row}, OriginIndex{share.origin}, Version{share.version.value()});
    --components_count_;
  });
  index_.erase(hash_of(id_of(row)), row);
  counter.others.clear();
  counter = Counter{.next = free_counter_};
  free_counter_ = row;
  --counters_count_;
}

CounterTable::Buckets::iterator CounterTable::release_one(Buckets::iterator bucket, const Forget& forget) {
  LiveWindow& window = windows_[bucket->second];
  const std::uint32_t counter = window.first;
  window.first = counters_[counter].next;
  release(counter, forget);
  if (window.first != none) return bucket;
  window = LiveWindow{.window = {.length_s = 0}, .first = free_window_};  // matches no requested window
  free_window_ = bucket->second;
  return buckets_.erase(bucket);
}

std::size_t CounterTable::expire(WallTime wall, std::size_t budget, const Forget& forget) {
  const std::size_t counters_before = counters_count_;
  const std::size_t components_before = components_count_;
  while (components_before - components_count_ < budget && !buckets_.empty() &&
         buckets_.begin()->first.first <= ms_since_epoch(wall))
    release_one(buckets_.begin(), forget);
  return counters_before - counters_count_;
}

std::size_t CounterTable::give_way(const std::function<bool(const Window&)>& is_spare, const Forget& forget) {
  const std::size_t counters_before = counters_count_;
  for (auto bucket = buckets_.begin(); bucket != buckets_.end() && is_crowded();) {
    const Window window = bucket->first.second;
    const bool goes = is_spare(window);
    if (goes && is_kept_longer(window.length_s)) losses_.given_way.insert(window);
    bucket = goes ? release_one(bucket, forget) : std::next(bucket);
  }
  return counters_before - counters_count_;
}

std::uint64_t CounterTable::next_expiry_ms() const {
  return buckets_.empty() ? std::numeric_limits<std::uint64_t>::max() : buckets_.begin()->first.first;
}

}  // namespace starling
