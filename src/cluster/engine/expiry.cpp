#include "engine/expiry.hpp"

#include <chrono>

namespace starling {
namespace {

constexpr Duration expiry_interval = std::chrono::milliseconds(250);

}  // namespace

void Expiry::on_tick(Instant now, WallTime wall, Effects& effects) {
  // Windows end by a clock that does not follow a step forward at once (`expiry_clock.hpp`).
  const WallTime windows_ended_by = parts_.upkeep.ended_by(now, wall);
  if (next_run_ > now) return;

  // Bills and overrides end by the clock of most peers (`record_clock.hpp`). When this node's clock has been
  // corrected, it fetches what it has refused because of the date.
  if (parts_.record_clock.on_tick(now, wall, windows_ended_by)) {
    parts_.gossip.fetch_refused();
    parts_.roster_exchange.read_anew();
  }
  const WallTime records_ended_by = parts_.record_clock.ended_by(wall);

  const bool are_overrides_done = parts_.overrides.tend(now, wall, records_ended_by, effects);
  const bool are_counters_done = parts_.upkeep.expire(windows_ended_by, records_ended_by);
  next_run_ = are_overrides_done && are_counters_done ? now + expiry_interval : now;

  // The names of callers go with their counters.
  parts_.roster_writer.note_losses(wall);
  parts_.roster.expire(records_ended_by);
  parts_.roster.release_overdue(now);
  parts_.limiter.callers().clues().on_time(ms_since_epoch(windows_ended_by) / 1000);
}

}  // namespace starling
