#include "engine/runtime_overrides.hpp"

#include <algorithm>
#include <utility>

#include "rules/sent_limit.hpp"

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
constexpr std::size_t corrections_max = 1'000;
constexpr Duration refused_notice_interval = seconds(10);

std::uint64_t refused(const OverrideCounts& counts) {
  return counts.refused_full + counts.refused_clock + counts.refused_flawed + counts.refused_unknown;
}

/// The override that applies to these forms of one subject, and then the one that it covers.
std::vector<OverrideEntry> layers_in_force(const std::vector<RuntimeOverride>& twins,
                                           const OverrideTable& table, WallTime wall) {
  const OverrideEntry* latest = nullptr;
  for (const RuntimeOverride& twin : twins)
    if (const OverrideEntry* entry = table.find(table.place(twin));
        entry != nullptr && entry->holds_at(wall) && (latest == nullptr || entry->stamp > latest->stamp))
      latest = entry;
  if (latest == nullptr) return {};
  std::vector<OverrideEntry> layers{*latest->in_force_at(wall)};
  for (OverrideEntry& lasting : std::exchange(layers.front().lasting, {}))
    layers.push_back(std::move(lasting));
  return layers;
}

/// Then it is of no use to wait for the end of the entry.
bool covers_block(const OverrideEntry& entry) {
  return !entry.lasting.empty() &&
         std::ranges::count(entry.lasting.front().what.limits, Hits{0}, &Limit::requests) > 0;
}

}  // namespace

RuntimeOverrides::RuntimeOverrides(const OverrideTable::Options& options, std::string node_name,
                                   const KeyedHash& hash, const Membership& membership, Outbox& outbox,
                                   Limiter& limiter, SecretCallers& secrets)
    : self_(options.self),
      node_name_(std::move(node_name)),
      membership_(membership),
      limiter_(limiter),
      secrets_(secrets),
      overrides_{{options, hash}, {self_, overrides_.table, membership, outbox}},
      corrections_{{{.self = self_, .entries_max = corrections_max}, hash},
                   {self_, corrections_.table, membership, outbox, wire::Topic::corrections}},
      sent_limits_{{{.self = self_, .entries_max = sent_names_max}, hash},
                   {self_, sent_limits_.table, membership, outbox, wire::Topic::sent_limits}} {}

Result<OverrideView> RuntimeOverrides::set(const RuntimeOverride& what, std::optional<WallTime> expires_at,
                                           std::string_view set_by, Instant now, WallTime wall,
                                           Effects& effects) {
  const RuntimeOverride stored =
      with_first_name(membership_.peer_without(wire::Feature::secrets) != nullptr && !names_fingerprint(what)
                          ? what
                          : stored_form(what, secrets_),
                      secrets_);
  OverrideEntry entry{
      .what = stored, .expires_at = expires_at, .set_by = std::string(set_by), .set_on = node_name_};
  const std::vector<RuntimeOverride> twins = twins_of(what, overrides_.table, secrets_);
  std::vector<OverrideView> replaced;
  for (OverrideEntry& layer : layers_in_force(twins, overrides_.table, wall)) {
    if (expires_at && !layer.expires_at)
      entry.lasting.push_back(std::move(layer));
    else
      replaced.push_back(shown_form(layer, secrets_));
  }
  auto set = overrides_.table.set(entry, wall);
  if (!set) return tl::unexpected(set.error());
  bool had_twins = false;
  for (const RuntimeOverride& twin : twins)
    if (!same_subject(twin, stored) && clear_form(twin, set_by, now, wall, effects) != nullptr)
      had_twins = true;
  // Twins are one entry in a saved file, so this one needs a later stamp than their tombstones.
  if (had_twins) set = overrides_.table.set(std::move(entry), wall);
  if (!set) return tl::unexpected(set.error());
  applied_.stale = applied_.at_once = true;
  OverrideView view = shown_form(**set, secrets_);
  view.replaced = std::move(replaced);
  notify_changed(**set, self_, effects);
  overrides_.sync.push(overrides_.table.place(stored), now, effects);
  return view;
}

std::optional<OverrideView> RuntimeOverrides::clear(const RuntimeOverride& subject, std::string_view by,
                                                    Instant now, WallTime wall, Effects& effects) {
  const std::vector<RuntimeOverride> twins = twins_of(subject, overrides_.table, secrets_);
  const std::vector<OverrideEntry> layers = layers_in_force(twins, overrides_.table, wall);
  if (layers.empty()) return std::nullopt;
  OverrideView deleted = shown_form(layers.front(), secrets_);
  if (layers.size() > 1) {
    notify_changed(
        {.what = layers.front().what, .deleted = true, .set_by = std::string(by), .set_on = node_name_},
        self_, effects);
    // Without a tombstone in between, which might be all that a peer gets before this node stops.
    const auto again =
        set(applied_form(layers.back().what), std::nullopt, layers.back().set_by, now, wall, effects);
    if (!again) return std::nullopt;
    deleted.lasting.push_back(*again);
    return deleted;
  }
  bool any = false;
  for (const RuntimeOverride& twin : twins) {
    const OverrideEntry* cleared = clear_form(twin, by, now, wall, effects);
    if (cleared != nullptr && !std::exchange(any, true)) notify_changed(*cleared, self_, effects);
  }
  return deleted;
}

const OverrideEntry* RuntimeOverrides::clear_form(const RuntimeOverride& subject, std::string_view by,
                                                  Instant now, WallTime wall, Effects& effects) {
  const OverrideEntry* cleared = overrides_.table.clear(subject, by, node_name_, wall);
  if (cleared == nullptr) return nullptr;
  applied_.stale = applied_.at_once = true;
  overrides_.sync.push(overrides_.table.place(subject), now, effects);
  return cleared;
}

Result<void> RuntimeOverrides::on_overrides(const wire::Overrides& message, const Address& from, Instant now,
                                            WallTime wall, Effects& effects) {
  const auto taken = table_of(message.topic).sync.on_overrides(message, from, now, wall, effects);
  if (!taken) return tl::unexpected(taken.error());
  if (message.topic != wire::Topic::overrides) return {};
  if (!taken->changed.empty()) applied_.stale = true;
  for (const OverrideTable::Place place : taken->changed)
    if (const OverrideEntry* entry = overrides_.table.find(place))
      change_twin(*entry, overrides_.table, wall, secrets_);
  if (taken->was_asked_for) {
    news_.taken_in += taken->changed.size();
    news_.taken_from = message.sender;
  } else {
    for (const OverrideTable::Place place : taken->changed)
      if (const OverrideEntry* entry = overrides_.table.find(place))
        notify_changed(*entry, message.sender, effects);
  }
  return {};
}

bool RuntimeOverrides::is_due(Instant now, WallTime wall) const {
  if (applied_.stale) {
    const std::size_t entries = overrides_.table.size();
    const Duration many = apply_interval_per_entry * static_cast<std::int64_t>(entries);
    Duration interval = many;
    if (!applied_.at_once)
      interval = std::max(apply_interval, many);
    else if (entries <= few_entries)
      interval = Duration::zero();
    if (now - applied_.at >= interval) return true;
  }
  return (applied_.next_expiry && wall >= *applied_.next_expiry) ||
         (applied_.last_expired && wall < *applied_.last_expired);  // the clock was set back
}

void RuntimeOverrides::apply(Instant now, WallTime wall) {
  const OverrideTable::Holding holding = overrides_.table.holding(wall);
  std::vector<RuntimeOverride> overrides;
  overrides.reserve(holding.entries.size());
  for (const OverrideEntry* entry : holding.entries)
    if (!is_superseded(*entry, overrides_.table, wall, secrets_))
      overrides.emplace_back(applied_form(entry->what)).ends_at =
          covers_block(*entry) ? std::nullopt : entry->expires_at;
  limiter_.set_runtime_overrides(std::move(overrides));
  secrets_.on_overrides();
  if (holding.next_expiry && (!next_expiry_unreported_ || *holding.next_expiry < *next_expiry_unreported_))
    next_expiry_unreported_ = holding.next_expiry;
  applied_ = {.at = now,
              .next_expiry = holding.next_expiry,
              .last_expired = holding.last_expired,
              .rules = limiter_.shared_rules()};
}

void RuntimeOverrides::tend(Instant now, WallTime wall, WallTime ended_by, Effects& effects) {
  const std::uint64_t digest = overrides_.table.digest();
  for (Shared* shared : tables()) {
    shared->table.tend(now, wall, ended_by);
    shared->sync.sweep();
  }
  if (overrides_.table.digest() != digest) applied_.stale = true;
  if (overrides_.table.size() > 1 && applied_.rules.expired()) applied_.stale = true;
  apply_if_due(now, wall);
  if (next_expiry_unreported_ && wall >= *next_expiry_unreported_) notify_expired(wall, effects);
  if (news_.taken_in != 0) {
    effects.notify(Notice{.kind = Notice::Kind::overrides_taken_in,
                          .peer = news_.taken_from,
                          .detail = static_cast<std::int64_t>(news_.taken_in)});
    news_.taken_in = 0;
  }
  const std::uint64_t refused_now = refused(overrides_.table.refusals());
  if (refused_now != news_.refused_reported && now - news_.refused_reported_at >= refused_notice_interval) {
    effects.notify(Notice{.kind = Notice::Kind::overrides_refused,
                          .detail = static_cast<std::int64_t>(refused_now - news_.refused_reported)});
    news_.refused_reported = refused_now;
    news_.refused_reported_at = now;
  }
}

void RuntimeOverrides::notify_expired(WallTime wall, Effects& effects) {
  const WallTime since = *next_expiry_unreported_;
  next_expiry_unreported_.reset();
  overrides_.table.visit_after(0, [&](OverrideTable::Place, const OverrideEntry& entry) {
    if (entry.deleted || !entry.expires_at || *entry.expires_at < since) return true;
    if (*entry.expires_at > wall) {
      if (!next_expiry_unreported_ || *entry.expires_at < *next_expiry_unreported_)
        next_expiry_unreported_ = entry.expires_at;
      return true;
    }
    const OverrideView view = shown_form(entry, secrets_);
    effects.notify(Notice{.kind = Notice::Kind::override_expired, .peer = self_, .changed = &view});
    return true;
  });
}

void RuntimeOverrides::notify_changed(const OverrideEntry& entry, OriginId told_by, Effects& effects) {
  const OverrideView view = shown_form(entry, secrets_);
  effects.notify(Notice{.kind = entry.deleted ? Notice::Kind::override_cleared : Notice::Kind::override_set,
                        .peer = told_by,
                        .changed = &view});
}

void RuntimeOverrides::record_correction(OverrideEntry entry, Instant now, WallTime wall, Effects& effects) {
  entry.what = with_first_name(std::move(entry.what), secrets_);
  const OverrideTable::Place place = corrections_.table.place(entry.what);
  if (corrections_.table.set(std::move(entry), wall)) corrections_.sync.push(place, now, effects);
}

bool RuntimeOverrides::record_sent_limit(const OverrideEntry& entry, WallTime stale_before, Instant now,
                                         WallTime wall, Effects& effects) {
  static_assert(sent_definition_bytes_max == wire::definition_bytes_max);
  OverrideTable& table = sent_limits_.table;
  if (!table.set(entry, wall)) {
    const auto held = table.holding(wall).entries;
    const auto oldest =
        std::ranges::min_element(held, {}, [](const OverrideEntry* each) { return each->stamp.wall_ms; });
    if (oldest == held.end() || (*oldest)->stamp.wall_ms >= ms_since_epoch(stale_before)) return false;
    const RuntimeOverride subject = (*oldest)->what;
    table.clear(subject, {}, {}, wall);
    sent_limits_.sync.push(table.place(subject), now, effects);
    if (!table.set(entry, wall)) return false;
  }
  sent_limits_.sync.push(table.place(entry.what), now, effects);
  return true;
}

void RuntimeOverrides::save(wire::Encoder& encoder, const Gossip::Write& write) {
  for (Shared* shared : tables()) {
    if (std::exchange(shared->saved_digest, shared->table.digest()) == shared->table.digest()) continue;
    wire::Overrides part{.sender = self_, .topic = shared->sync.topic()};
    std::size_t bytes = wire::overrides_fixed_bytes;
    const auto flush = [&] {
      if (!part.entries.empty()) write(encoder.encode(part));
      part.entries.clear();
      bytes = wire::overrides_fixed_bytes;
    };
    shared->table.visit_after(0, [&](OverrideTable::Place place, const OverrideEntry& entry) {
      // It may have a secret in full, for the sake of an older node.
      OverrideEntry hidden = entry;
      if (!names_fingerprint(entry.what)) hidden.what = stored_form(std::move(hidden.what), secrets_);
      const bool differs = !same_subject(hidden.what, entry.what);
      wire::OverrideEntry next = to_wire(differs && flaw_of(hidden) == OverrideFlaw::none ? hidden : entry);
      const std::size_t more = wire::override_bytes(next);
      // After a rollback, the older version must not lose other entries with it.
      const bool goes_alone = is_too_large_for_older_nodes(entry.what);
      if (goes_alone || bytes + more > wire::datagram_bytes_max ||
          part.entries.size() == wire::overrides_per_packet_max)
        flush();
      bytes += more;
      part.to = place;
      part.entries.push_back(std::move(next));
      if (goes_alone) flush();
      return true;
    });
    flush();
  }
}

Result<void> RuntimeOverrides::restore(const wire::Overrides& saved, WallTime wall) {
  OverrideTable& table = table_of(saved.topic).table;
  Result<void> outcome;
  for (const wire::OverrideEntry& entry : saved.entries)
    if (const auto joined = table.restore(from_wire(entry), wall); !joined)
      outcome = tl::unexpected(joined.error());
  applied_.stale = true;
  return outcome;
}

}  // namespace starling
