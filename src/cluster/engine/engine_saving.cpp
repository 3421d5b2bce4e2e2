// The part of Engine that writes what a later run needs, and reads it again.
#include <algorithm>
#include <utility>

#include "engine/engine.hpp"
#include "engine/secret_overrides.hpp"

namespace starling {

void Engine::save(const OverrideTable& table, bool is_corrections, const Gossip::Write& write) {
  wire::Overrides part{.sender = options_.origin, .corrections = is_corrections};
  std::size_t bytes = wire::overrides_fixed_bytes;
  const auto flush = [&] {
    if (!part.entries.empty()) write(plain_encoder_.encode(part));
    part.entries.clear();
    bytes = wire::overrides_fixed_bytes;
  };
  table.visit_after(0, [&](OverrideTable::Place place, const OverrideEntry& entry) {
    // It may have a secret in full, for the sake of an older node.
    OverrideEntry hidden = entry;
    if (!names_fingerprint(entry.what)) hidden.what = stored_form(std::move(hidden.what), secrets_);
    const bool differs = !same_subject(hidden.what, entry.what);
    wire::OverrideEntry next = to_wire(differs && flaw_of(hidden) == OverrideFlaw::none ? hidden : entry);
    const std::size_t more = wire::override_bytes(next);
    if (bytes + more > wire::datagram_bytes_max || part.entries.size() == wire::overrides_per_packet_max)
      flush();
    bytes += more;
    part.to = place;
    part.entries.push_back(std::move(next));
    return true;
  });
  flush();
}

bool Engine::save(std::size_t entries_max, const Gossip::Write& write) {
  if (std::exchange(overrides_saved_, overrides_.digest()) != overrides_.digest())
    save(overrides_, false, write);
  if (std::exchange(corrections_saved_, corrections_.digest()) != corrections_.digest())
    save(corrections_, true, write);
  const bool has_all_clues = clue_exchange_.save(plain_encoder_, entries_max, wall_, write);
  return gossip_.save(plain_encoder_, entries_max, write) && has_all_clues;
}

void Engine::save_anew() {
  overrides_saved_ = corrections_saved_ = OverrideTable::empty_digest;
  clue_exchange_.save_anew();
  gossip_.save_anew();
}

std::vector<std::byte> Engine::will(Instant now, WallTime wall) {
  if (state_ != EngineState::left || gossip_.left_behind().empty()) return {};
  membership_.compose({}, static_cast<wire::NodeState>(state_), now, wall, heartbeat_);
  heartbeat_.bequests = gossip_.left_behind();
  const std::span<const std::byte> datagram = plain_encoder_.encode(heartbeat_);
  return {datagram.begin(), datagram.end()};
}

bool Engine::has_rights(std::span<const std::byte> will) {
  if (plain_decoder_.open(will, Port::heartbeat) != wire::Kind::heartbeat) return false;
  const auto heartbeat = plain_decoder_.heartbeat();
  return heartbeat && !(*heartbeat)->bequests.empty();
}

void Engine::inherit(std::span<const std::byte> will) {
  if (!has_rights(will)) return;
  for (const wire::Bequest& right : (*plain_decoder_.heartbeat())->bequests) gossip_.inherit(right);
}

bool Engine::is_from_the_future(std::span<const std::byte> saved, WallTime wall) {
  if (plain_decoder_.open(saved, Port::sync) != wire::Kind::delta) return false;
  const auto delta = plain_decoder_.delta();
  const WindowRetention& retention = counters_.retention();
  return delta && std::any_of((*delta)->entries.begin(), (*delta)->entries.end(), [&](const auto& entry) {
           const Window window{.length_s = entry.window_s, .id = entry.window_id};
           return !retention.accepts(window, wall) && !retention.is_over(window, wall);
         });
}

Result<void> Engine::restore(std::span<const std::byte> saved, Instant now, WallTime wall) {
  store_.set_wall(wall);
  wall_ = wall;
  const auto kind = plain_decoder_.open(saved, Port::sync);
  if (!kind && kind.error().code == ErrorCode::wrong_port) return {};  // a will
  if (!kind) return tl::unexpected(kind.error());
  switch (*kind) {
    case wire::Kind::delta: {
      const auto delta = plain_decoder_.delta();
      if (!delta) return tl::unexpected(delta.error());
      return gossip_.restore(**delta, now);
    }
    case wire::Kind::overrides: {
      const auto overrides = plain_decoder_.overrides();
      if (!overrides) return tl::unexpected(overrides.error());
      OverrideTable& table = (*overrides)->corrections ? corrections_ : overrides_;
      Result<void> outcome;
      for (const wire::OverrideEntry& entry : (*overrides)->entries)
        if (const auto joined = table.join(from_wire(entry), wall); !joined)
          outcome = tl::unexpected(joined.error());
      overrides_applied_.stale = true;
      return outcome;
    }
    case wire::Kind::names: {
      const auto names = plain_decoder_.names();
      if (!names) return tl::unexpected(names.error());
      if (const auto& page = (*names)->clues) clue_exchange_.take(*page);
      return {};
    }
    default:
      return {};  // of a later version
  }
}

}  // namespace starling
