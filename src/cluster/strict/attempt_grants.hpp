/// What the answers to one attempt of a claim grant: steps 5 to 7 of protocol/claims.md.
#pragma once

#include <vector>

#include "strict/claim_exchange.hpp"

namespace starling {

class AttemptGrants {
 public:
  /// Adds the room that the answers leave to the allowances, up to each want.
  AttemptGrants(std::uint64_t claim_id, ClaimExchange& claims, Allowances& allowances, const Voters& voters,
                const ClusterState& around);

  /// False if a window or a limit has changed since the claim began, so that it cannot serve these needs.
  bool is_about(const Needs& needs) const;

  /// Lowers the claim's wants to what its requests still need. What was granted for these requests, and was
  /// not enough, goes back into the claim. There, no later claim can take it.
  void lower_wants_to(const Wants& still_needed);

 private:
  std::vector<Want>& wants_;  // of the claim, sorted by `strict_key`
  Allowances& allowances_;
  std::vector<Hits> granted_;  // for each want
};

}  // namespace starling
