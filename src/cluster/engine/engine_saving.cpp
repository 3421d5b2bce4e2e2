// The part of Engine that writes what a later run needs, and reads it again.
#include <algorithm>

#include "engine/engine.hpp"

namespace starling {

bool Engine::save(std::size_t entries_max, const Gossip::Write& write) {
  overrides_.save(plain_encoder_, write);
  const bool has_all_clues = clue_exchange_.save(plain_encoder_, entries_max, wall_, write);
  roster_writer_.note_losses(wall_);
  const bool has_roster = roster_exchange_.save(plain_encoder_, entries_max, wall_, write);
  return gossip_.save(plain_encoder_, entries_max, write) && has_all_clues && has_roster;
}

void Engine::save_anew() {
  overrides_.save_anew();
  clue_exchange_.save_anew();
  roster_exchange_.save_anew();
  gossip_.save_anew();
}

std::vector<std::byte> Engine::will(Instant now, WallTime wall) {
  if (state() != EngineState::left || gossip_.left_behind().empty()) return {};
  membership_.compose({}, static_cast<wire::NodeState>(state()), now, wall, heartbeat_);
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
      make_room(now, wall);
      if (!counters_.may_be_crowded()) return gossip_.restore(**delta, now);
      // New rules may have made the reserves smaller since these counts were saved. The largest hold them
      // all.
      counters_.set_rules_count(1);
      const Result<void> restored = gossip_.restore(**delta, now);
      counters_.set_rules_count(limiter_.rules().rules.size());
      return restored;
    }
    case wire::Kind::overrides: {
      const auto overrides = plain_decoder_.overrides();
      if (!overrides) return tl::unexpected(overrides.error());
      return overrides_.restore(**overrides, wall);
    }
    case wire::Kind::names: {
      const auto names = plain_decoder_.names();
      if (!names) return tl::unexpected(names.error());
      if (const auto& page = (*names)->clues) clue_exchange_.restore(*page, wall);
      if (const auto& page = (*names)->roster) roster_exchange_.restore(*page, wall);
      return {};
    }
    default:
      return {};  // of a later version
  }
}

}  // namespace starling
