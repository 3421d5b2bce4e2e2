// The part of Engine that handles runtime overrides: from clients and peers into the table, and from there to
// the limiter and to the notices for operators.
#include <algorithm>
#include <utility>

#include "engine/engine.hpp"
#include "engine/secret_overrides.hpp"

namespace starling {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

/// Minimum time between two updates of the limiter while a joining node receives thousands of overrides.
constexpr Duration apply_interval = milliseconds(20);
/// Updating the limiter with 10,000 overrides takes 5 ms, and requests wait for it. So a single change is
/// applied at once, and frequent changes are applied together, so that they take a twentieth of the time.
constexpr Duration apply_interval_per_entry = std::chrono::microseconds(10);
// Up to here always at once, because a client of this node waits for the effect.
constexpr std::size_t few_entries = 256;
constexpr Duration refused_notice_interval = seconds(10);

std::uint64_t refused(const OverrideCounts& counts) {
  return counts.refused_full + counts.refused_clock + counts.refused_flawed + counts.refused_unknown;
}

}  // namespace

Result<OverrideView> Engine::set_override(const RuntimeOverride& what, std::optional<WallTime> expires_at,
                                          std::string_view set_by, Instant now, WallTime wall,
                                          Effects& effects) {
  wall_ = wall;
  const RuntimeOverride stored =
      peer_without_secrets() != nullptr && !names_fingerprint(what) ? what : stored_form(what, secrets_);
  OverrideEntry entry{.what = stored,
                      .stamp = {},
                      .deleted = false,
                      .expires_at = expires_at,
                      .set_by = std::string(set_by),
                      .set_on = options_.node_name};
  auto set = overrides_.set(entry, wall);
  if (!set) return tl::unexpected(set.error());
  bool had_twins = false;
  for (const RuntimeOverride& twin : twins_of(what, overrides_, secrets_))
    if (!same_subject(twin, stored) && clear_form(twin, set_by, now, wall, effects) != nullptr)
      had_twins = true;
  // Twins are one entry in a saved file, so this one needs a later stamp than their tombstones.
  if (had_twins) set = overrides_.set(std::move(entry), wall);
  if (!set) return tl::unexpected(set.error());
  overrides_applied_.stale = overrides_applied_.at_once = true;
  OverrideView view = shown_form(**set, secrets_);
  notify_changed(**set, options_.origin, effects);
  override_sync_.push(overrides_.place(stored), now, effects);
  return view;
}

bool Engine::clear_override(const RuntimeOverride& subject, std::string_view by, Instant now, WallTime wall,
                            Effects& effects) {
  wall_ = wall;
  bool any = false;
  for (const RuntimeOverride& twin : twins_of(subject, overrides_, secrets_)) {
    const OverrideEntry* cleared = clear_form(twin, by, now, wall, effects);
    if (cleared != nullptr && !std::exchange(any, true)) notify_changed(*cleared, options_.origin, effects);
  }
  return any;
}

const OverrideEntry* Engine::clear_form(const RuntimeOverride& subject, std::string_view by, Instant now,
                                        WallTime wall, Effects& effects) {
  const OverrideEntry* cleared = overrides_.clear(subject, by, options_.node_name, wall);
  if (cleared == nullptr) return nullptr;
  overrides_applied_.stale = overrides_applied_.at_once = true;
  override_sync_.push(overrides_.place(subject), now, effects);
  return cleared;
}

const Peer* Engine::peer_without_secrets() const {
  for (const auto& [origin, peer] : membership_.peers())
    if (peer.live() && !peer.knows_secrets()) return &peer;
  return nullptr;
}

std::vector<OverrideView> Engine::runtime_overrides(WallTime wall) const {
  return shown_forms(overrides_, wall, secrets_);
}

Result<void> Engine::on_overrides(const Endpoint& from, Instant now, WallTime wall, Effects& effects) {
  const auto overrides = decoder_.overrides();
  if (!overrides) return tl::unexpected(overrides.error());
  if ((*overrides)->corrections) {
    const auto taken = correction_sync_.on_overrides(**overrides, from.address, now, wall, effects);
    return taken ? Result<void>{} : tl::unexpected(taken.error());
  }
  const OriginId sender = (*overrides)->sender;
  const auto taken = override_sync_.on_overrides(**overrides, from.address, now, wall, effects);
  if (!taken) return tl::unexpected(taken.error());
  if (!taken->changed.empty()) overrides_applied_.stale = true;
  for (const OverrideTable::Place place : taken->changed)
    if (const OverrideEntry* entry = overrides_.find(place)) change_twin(*entry, overrides_, wall, secrets_);
  if (taken->was_asked_for) {
    override_news_.taken_in += taken->changed.size();
    override_news_.taken_from = sender;
  } else {
    for (const OverrideTable::Place place : taken->changed)
      if (const OverrideEntry* entry = overrides_.find(place)) notify_changed(*entry, sender, effects);
  }
  update_state(now, wall, effects);
  return {};
}

bool Engine::overrides_are_stale(Instant now, WallTime wall) const {
  const OverridesApplied& applied = overrides_applied_;
  if (applied.stale) {
    const std::size_t entries = overrides_.size();
    const Duration many = apply_interval_per_entry * static_cast<std::int64_t>(entries);
    Duration interval = many;
    if (!applied.at_once)
      interval = std::max(apply_interval, many);
    else if (entries <= few_entries)
      interval = Duration::zero();
    if (now - applied.at >= interval) return true;
  }
  return (applied.next_expiry && wall >= *applied.next_expiry) ||
         (applied.last_expired && wall < *applied.last_expired);  // the clock was set back
}

void Engine::apply_overrides(Instant now, WallTime wall) {
  const OverrideTable::Holding holding = overrides_.holding(wall);
  std::vector<RuntimeOverride> overrides;
  overrides.reserve(holding.entries.size());
  for (const OverrideEntry* entry : holding.entries) overrides.push_back(applied_form(entry->what));
  limiter_.set_runtime_overrides(std::move(overrides));
  secrets_.on_overrides();
  if (holding.next_expiry && (!next_expiry_unreported_ || *holding.next_expiry < *next_expiry_unreported_))
    next_expiry_unreported_ = holding.next_expiry;
  overrides_applied_ = OverridesApplied{.stale = false,
                                        .at_once = false,
                                        .at = now,
                                        .next_expiry = holding.next_expiry,
                                        .last_expired = holding.last_expired};
}

void Engine::tend_overrides(Instant now, WallTime wall, WallTime ended_by, Effects& effects) {
  corrections_.tend(now, wall, ended_by);
  correction_sync_.sweep();
  const std::uint64_t digest = overrides_.digest();
  overrides_.tend(now, wall, ended_by);
  override_sync_.sweep();
  if (overrides_.digest() != digest) overrides_applied_.stale = true;
  if (overrides_are_stale(now, wall)) apply_overrides(now, wall);
  if (next_expiry_unreported_ && wall >= *next_expiry_unreported_) notify_expired(wall, effects);
  if (override_news_.taken_in != 0) {
    effects.notify(Notice{.kind = Notice::Kind::overrides_taken_in,
                          .peer = override_news_.taken_from,
                          .detail = static_cast<std::int64_t>(override_news_.taken_in)});
    override_news_.taken_in = 0;
  }
  const std::uint64_t refused_now = refused(overrides_.refusals());
  if (refused_now != override_news_.refused_reported &&
      now - override_news_.refused_reported_at >= refused_notice_interval) {
    effects.notify(
        Notice{.kind = Notice::Kind::overrides_refused,
               .detail = static_cast<std::int64_t>(refused_now - override_news_.refused_reported)});
    override_news_.refused_reported = refused_now;
    override_news_.refused_reported_at = now;
  }
}

void Engine::notify_expired(WallTime wall, Effects& effects) {
  const WallTime since = *next_expiry_unreported_;
  next_expiry_unreported_.reset();
  overrides_.visit_after(0, [&](OverrideTable::Place, const OverrideEntry& entry) {
    if (entry.deleted || !entry.expires_at || *entry.expires_at < since) return true;
    if (*entry.expires_at > wall) {
      if (!next_expiry_unreported_ || *entry.expires_at < *next_expiry_unreported_)
        next_expiry_unreported_ = entry.expires_at;
      return true;
    }
    const OverrideView view = shown_form(entry, secrets_);
    effects.notify(Notice{.kind = Notice::Kind::override_expired, .peer = options_.origin, .changed = &view});
    return true;
  });
}

void Engine::notify_changed(const OverrideEntry& entry, OriginId told_by, Effects& effects) {
  const OverrideView view = shown_form(entry, secrets_);
  effects.notify(Notice{.kind = entry.deleted ? Notice::Kind::override_cleared : Notice::Kind::override_set,
                        .peer = told_by,
                        .changed = &view});
}

}  // namespace starling
