#include "strict/confirmation.hpp"

#include <algorithm>

namespace starling {

GivenUp obstacle_in(const ClusterState& around) {
  if (around.has_far_peer) return Unconfirmed::far_peer;
  return std::nullopt;
}

bool lacks_only_new_room(const AppliedLimits& applied) {
  return std::ranges::all_of(applied.all, [](const AppliedLimit& limit) {
    return limit.veto == Denial::none ||
           (limit.rule->admission == Admission::confirmed && limit.remaining() <= limit.regained_at_once());
  });
}

GivenUp Confirmation::obstacle(const ClusterState& around) const {
  if (!prover_.is_ready()) return Unconfirmed::joining;
  if (const GivenUp lasting = obstacle_in(around)) return lasting;
  if (around.now < backoff_until_ && around.nodes_count > 1) return Unconfirmed::backoff;
  return std::nullopt;
}

Instant Confirmation::deadline_of(const Request& request, Instant now) const {
  const Duration usual = strict_wait_ / 10;
  if (request.timeout_ms == 0) return now + usual;

  // The other half of a gateway's timeout is for the ways there and back.
  const Duration timeout = std::chrono::milliseconds(request.timeout_ms);
  return now + std::min(usual, timeout / 2);
}

void Confirmation::on_passed(const AppliedLimits& applied, GivenUp given_up) {
  for (const AppliedLimit& limit : applied.all) {
    const GivenUp reason = why_unconfirmed(limit, given_up);
    if (!reason) continue;
    ++counts_.unconfirmed[static_cast<std::size_t>(*reason)];
    return;
  }
}

GivenUp Confirmation::why_unconfirmed(const AppliedLimit& limit, GivenUp given_up) const {
  if (limit.rule->admission != Admission::confirmed || !takes_room(limit)) return std::nullopt;
  if (given_up) return given_up;
  if (limit.admits_on_credit()) return Unconfirmed::credit;
  if (!limit.status.counted) return Unconfirmed::table_full;
  if (prover_.may_miss_hits()) return Unconfirmed::missing_node;
  return std::nullopt;
}

void Confirmation::on_waited(Duration waited) {
  ++counts_.waited;
  counts_.waited_for += waited;
}

void Confirmation::on_tick(const ClusterState& around) {
  counts_.obstacle = around.known_count > 1 ? obstacle(around) : std::nullopt;
}

}  // namespace starling
