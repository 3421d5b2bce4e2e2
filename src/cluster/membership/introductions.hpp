/// Nodes that a peer has introduced, and that the neighborhood may not list.
#pragma once

#include <algorithm>

#include "membership/membership.hpp"

namespace starling {

/// True while the quick tries to meet such a node go on.
inline bool is_meeting_introduced(const Membership& membership) {
  return std::ranges::any_of(membership.addresses().all(), [&](const auto& item) {
    const Candidate& candidate = item.second;
    if (!candidate.suggested || candidate.is_own() ||
        candidate.unanswered_count > Candidate::tries_before_backoff)
      return false;
    const Peer* peer = membership.find(candidate.origin);
    return (peer == nullptr || !peer->live()) && !membership.is_vacant(candidate) &&
           !candidate.absence.refuses();
  });
}

}  // namespace starling
