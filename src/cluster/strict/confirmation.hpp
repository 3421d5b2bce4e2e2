/// Decides when `admission: confirmed` gives up its proof, and counts the requests that pass without one.
///
/// A confirmed limit takes the steps of a strict one, but never denies for lack of a proof. Where none is to
/// be had soon, the known counts decide, as under `optimistic`. The request then passes *unconfirmed*.
#pragma once

#include <optional>

#include "strict/confirmation_counts.hpp"
#include "strict/prover.hpp"

namespace starling {

/// Why a request does without a proof for its confirmed limits; nothing while it seeks one.
using GivenUp = std::optional<Unconfirmed>;

class Confirmation {
 public:
  /// `strict_wait`: the longest wait under a strict limit. `prover` must outlive this.
  Confirmation(Duration strict_wait, const Prover& prover) : strict_wait_(strict_wait), prover_(prover) {}

  /// What keeps this node from confirming any new request at the moment.
  GivenUp obstacle(const ClusterState& around) const;
  /// Until when a request that arrives now may wait for its confirmed limits.
  Instant deadline_of(const Request& request, Instant now) const;
  /// A request has waited until its deadline. The next ones do not try, or a slow peer would make each of
  /// them wait in vain.
  void on_timeout(Instant now) { backoff_until_ = now + strict_wait_; }

  /// Call for each request with a confirmed limit that has passed.
  void on_passed(const AppliedLimits& applied, GivenUp given_up);
  /// Call for each request without a strict limit that has waited.
  void on_waited(Duration waited);
  /// Keeps the obstacle in `counts` up to date.
  void on_tick(const ClusterState& around);
  const ConfirmationCounts& counts() const { return counts_; }

 private:
  GivenUp why_unconfirmed(const AppliedLimit& limit, GivenUp given_up) const;

  Duration strict_wait_;
  const Prover& prover_;
  Instant backoff_until_;
  ConfirmationCounts counts_;
};

/// What keeps the whole cluster from confirming.
GivenUp obstacle_in(const ClusterState& around);

/// True if each limit that lacks a proof is a confirmed one, and has only the room that it regains at once.
/// Under a flood, all nodes would claim each of these hits from each other. And a hit too many only comes
/// that much too early.
bool lacks_only_new_room(const AppliedLimits& applied);

}  // namespace starling
