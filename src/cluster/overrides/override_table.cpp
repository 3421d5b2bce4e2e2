#include "overrides/override_table.hpp"

#include <algorithm>
#include <utility>

namespace starling {
namespace {

constexpr std::uint64_t no_end = ~std::uint64_t{0};

bool is_of_callers(const RuntimeOverride& what) {
  return !what.principal.empty() || !what.match.empty();
}

/// All nodes make the same entry. It beats the temporary one, and no change that was made after that.
OverrideEntry uncovered(const OverrideEntry& temporary) {
  OverrideEntry lasting = temporary.lasting.front();
  lasting.stamp = temporary.stamp;
  lasting.stamp.origin.value = saturating_add(lasting.stamp.origin.value, 1);
  return lasting;
}

}  // namespace

void OverrideTable::put(Place place, OverrideEntry entry) {
  if (!rows_.contains(place) && is_of_callers(entry.what)) ++of_callers_count_;
  for (OverrideEntry& lasting : entry.lasting) {  // it may come from another form of the subject
    lasting.what.rule = entry.what.rule;
    lasting.what.principal = entry.what.principal;
    lasting.what.match = entry.what.match;
  }
  Row& row = rows_[place];
  std::uint64_t& joined = buckets_[bucket(place)];
  joined ^= row.digest;
  row.digest = digest_of(entry, hash_);
  joined ^= row.digest;
  row.entry = std::move(entry);
  // A new entry is inserted; a known one keeps its position, which depends on the subject only.
  sorted_.insert(&row.entry);
  first_gone_ms_ = std::min(first_gone_ms_, row.entry.gone_ms().value_or(no_end));
  newest_wall_ms_ = std::max(newest_wall_ms_, row.entry.stamp.wall_ms);
}

void OverrideTable::erase(Rows::iterator row) {
  buckets_[bucket(row->first)] ^= row->second.digest;
  sorted_.erase(&row->second.entry);
  if (is_of_callers(row->second.entry.what)) --of_callers_count_;
  rows_.erase(row);
}

bool OverrideTable::has_room_for(const RuntimeOverride& what) const {
  return (is_of_callers(what) ? of_callers_count_ : rows_.size() - of_callers_count_) < options_.entries_max;
}

bool OverrideTable::make_room(const OverrideEntry& entry, bool is_own, WallTime wall) {
  // Stamps are unique, but a damaged copy of an entry has the stamp of the original and another place. All
  // nodes must choose the same of the two.
  const auto age = [](const Rows::value_type& row) { return std::pair(row.second.entry.stamp, row.first); };
  const std::pair own_age{entry.stamp, place_of(entry.what, hash_)};
  if (has_room_for(entry.what)) return true;
  auto oldest_tombstone = rows_.end();
  auto newest = rows_.end();
  for (auto row = rows_.begin(); row != rows_.end(); ++row) {
    if (is_of_callers(row->second.entry.what) != is_of_callers(entry.what)) continue;
    auto& extreme = row->second.entry.holds_at(wall) ? newest : oldest_tombstone;
    const bool is_tombstone = &extreme == &oldest_tombstone;
    if (extreme == rows_.end() || (is_tombstone ? age(*row) < age(*extreme) : age(*row) > age(*extreme)))
      extreme = row;
  }
  const bool holds = entry.holds_at(wall);
  auto leaves = rows_.end();
  if (oldest_tombstone != rows_.end()) {
    if (holds || age(*oldest_tombstone) < own_age) leaves = oldest_tombstone;
  } else if (holds && !is_own && newest != rows_.end() && own_age < age(*newest)) {
    leaves = newest;
  }
  if (holds && (leaves == rows_.end() || leaves == newest)) ++counts_.refused_full;
  if (leaves == rows_.end()) return false;
  erase(leaves);
  return true;
}

Result<const OverrideEntry*> OverrideTable::set(OverrideEntry entry, WallTime wall) {
  if (const OverrideFlaw flaw = flaw_of(entry); flaw != OverrideFlaw::none)
    return fail(ErrorCode::bad_field, static_cast<std::uint32_t>(flaw));
  const Place place = place_of(entry.what, hash_);
  const auto row = rows_.find(place);
  // Two subjects with the same place: one in 2^64, unless an attacker searches for them.
  const bool taken = row != rows_.end() && !same_subject(row->second.entry.what, entry.what);
  if (taken || (row == rows_.end() && !make_room(entry, true, wall))) return fail(ErrorCode::table_full);
  entry.stamp = clock_.next(wall);
  put(place, std::move(entry));
  return find(place);
}

const OverrideEntry* OverrideTable::clear(const RuntimeOverride& subject, std::string_view by,
                                          std::string_view on, WallTime wall) {
  const Place place = place_of(subject, hash_);
  const auto row = rows_.find(place);
  if (row == rows_.end() || !row->second.entry.holds_at(wall) ||
      !same_subject(row->second.entry.what, subject))
    return nullptr;
  OverrideEntry tombstone;
  tombstone.what.kind = subject.kind;
  tombstone.what.rule = subject.rule;
  tombstone.what.principal = subject.principal;
  tombstone.what.match = subject.match;
  tombstone.deleted = true;
  tombstone.set_by = by.substr(0, wire::name_bytes_max);
  tombstone.set_on = on.substr(0, wire::name_bytes_max);
  if (flaw_of(tombstone) != OverrideFlaw::none) tombstone.set_by.clear();
  tombstone.stamp = clock_.next(wall);
  put(place, std::move(tombstone));
  return find(place);
}

Result<bool> OverrideTable::join(OverrideEntry entry, WallTime wall) {
  if (const OverrideFlaw flaw = flaw_of(entry); flaw != OverrideFlaw::none) {
    ++counts_.refused_flawed;
    return fail(ErrorCode::bad_field, static_cast<std::uint32_t>(flaw));
  }
  if (HybridClock::is_too_far_ahead(entry.stamp, wall)) {
    ++counts_.refused_clock;
    return fail(ErrorCode::bad_field);
  }
  const auto gone_ms = entry.gone_ms();
  const Place place = place_of(entry.what, hash_);
  const auto row = rows_.find(place);
  // A saved file may have an override and, behind it, its deletion of long ago.
  const bool ends_held = row != rows_.end() && entry.stamp > row->second.entry.stamp;
  if (gone_ms && *gone_ms <= ms_since_epoch(wall) && !ends_held && entry.lasting.empty()) return false;
  if (row != rows_.end()) {
    const OverrideEntry& held = row->second.entry;
    if (!same_subject(held.what, entry.what)) {
      ++counts_.refused_full;
      return fail(ErrorCode::table_full);
    }
    // An older node sends an entry back without what it covers.
    const bool later = entry.stamp > held.stamp || (entry.stamp == held.stamp &&
                                                    std::pair(entry.lasting.size(), digest_of(entry, hash_)) >
                                                        std::pair(held.lasting.size(), row->second.digest));
    if (!later && !HybridClock::is_too_far_ahead(held.stamp, wall)) return false;
  } else if (!make_room(entry, false, wall)) {
    return fail(ErrorCode::table_full);
  }
  clock_.hear(entry.stamp, wall);
  put(place, std::move(entry));
  return true;
}

Result<bool> OverrideTable::restore(OverrideEntry entry, WallTime wall) {
  const Result<bool> joined = join(entry, wall);
  const Place place = place_of(entry.what, hash_);
  if (joined && entry.gone_ms() && !rows_.contains(place) && has_room_for(entry.what))
    put(place, std::move(entry));
  return joined;
}

void OverrideTable::stamp_anew(WallTime wall) {
  for (auto& [place, row] : rows_) {
    if (!HybridClock::is_too_far_ahead(row.entry.stamp, wall)) continue;
    OverrideEntry entry = row.entry;
    entry.stamp = clock_.next(wall);
    put(place, std::move(entry));
  }
}

void OverrideTable::tend(Instant now, WallTime wall, WallTime ended_by) {
  const bool is_ahead = newest_wall_ms_ > ms_since_epoch(wall) + HybridClock::ahead_ms_max;
  const bool is_over = !rows_.empty() && first_gone_ms_ <= ms_since_epoch(ended_by);
  if (!is_ahead) ahead_since_ = never;
  if (is_ahead && ahead_since_ == never) ahead_since_ = now;
  const bool stays_ahead = is_ahead && now - ahead_since_ >= restamp_after;
  if (!is_over && !stays_ahead) return;
  if (stays_ahead) stamp_anew(wall);
  first_gone_ms_ = no_end;
  newest_wall_ms_ = 0;
  for (auto row = rows_.begin(); row != rows_.end();) {
    const auto current = row++;
    if (const OverrideEntry& entry = current->second.entry;
        !entry.lasting.empty() && entry.gone_ms() <= ms_since_epoch(ended_by))
      put(current->first, uncovered(entry));
    const std::uint64_t gone_ms = current->second.entry.gone_ms().value_or(no_end);
    if (gone_ms <= ms_since_epoch(ended_by)) {
      erase(current);
      continue;
    }
    first_gone_ms_ = std::min(first_gone_ms_, gone_ms);
    newest_wall_ms_ = std::max(newest_wall_ms_, current->second.entry.stamp.wall_ms);
  }
}

const OverrideEntry* OverrideTable::find(Place place) const {
  const auto row = rows_.find(place);
  return row == rows_.end() ? nullptr : &row->second.entry;
}

std::uint64_t OverrideTable::digest() const {
  if (rows_.empty()) return empty_digest;
  std::uint64_t all = 0;
  for (const std::uint64_t joined : buckets_) all ^= joined;
  return std::max(all, empty_digest + 1);
}

OverrideTable::Holding OverrideTable::holding(WallTime wall) const {
  Holding out;
  for (const OverrideEntry* held : sorted_) {
    const OverrideEntry* entry = held->in_force_at(wall);
    if (entry != held && !held->deleted) out.last_expired = std::max(out.last_expired, held->expires_at);
    if (entry == nullptr) continue;
    out.entries.push_back(entry);
    if (entry->expires_at && (!out.next_expiry || *entry->expires_at < *out.next_expiry))
      out.next_expiry = entry->expires_at;
  }
  return out;
}

OverrideCounts OverrideTable::counts(WallTime wall) const {
  OverrideCounts counts = counts_;
  counts.digest = digest();
  counts.max = options_.entries_max;
  for (const auto& [place, row] : rows_) {
    const bool holds = row.entry.holds_at(wall);
    ++(holds ? counts.used : counts.tombstones);
    if (holds) ++counts.by_kind[static_cast<std::size_t>(row.entry.what.kind)];
    if (holds && is_too_large_for_older_nodes(row.entry.what)) ++counts.large;
    counts.covered += row.entry.lasting.size();
  }
  return counts;
}

}  // namespace starling
