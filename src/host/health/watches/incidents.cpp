#include "health/watches/incidents.hpp"

#include <utility>

namespace starling {

void Incidents::add(Incident incident, std::uint64_t count, Instant now, std::string_view detail) {
  if (count == 0) return;
  Kept& kept = of(incident);
  kept.total += count;
  kept.unsaid += count;
  if (!detail.empty()) kept.detail = detail.substr(0, detail_bytes_max);
  kept.recent.add(count, now);
}

void Incidents::observe(Incident incident, std::uint64_t total, Instant now) {
  const std::uint64_t before = std::exchange(of(incident).observed, total);
  if (total > before) add(incident, total - before, now);
}

Incidents::View Incidents::view(Incident incident, Instant now) const {
  const Kept& kept = of(incident);
  return {.total = kept.total, .recent = kept.recent.at(now), .quiet_for = kept.recent.quiet_for(now)};
}

std::optional<Incidents::Due> Incidents::due(Incident incident, Duration repeat_after, Instant now) {
  Kept& kept = of(incident);
  if (kept.unsaid == 0 || now < kept.quiet_until) return std::nullopt;
  kept.quiet_until = now + repeat_after;
  return Due{.count = std::exchange(kept.unsaid, 0), .detail = kept.detail};
}

}  // namespace starling
