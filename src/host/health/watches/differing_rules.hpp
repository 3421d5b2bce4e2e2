/// Detects that live peers have other rules than this node, and since when.
///
/// Rules that differ in name, domain or window have separate counters, so a caller may get the whole limit
/// once from each part of the cluster. This is normal while new rules are rolled out: a ConfigMap takes a
/// minute or two to reach all nodes. So the advice appears only after `quiet_for`.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <span>

#include "base/time.hpp"
#include "engine/view.hpp"

namespace starling {

inline bool is_live(const PeerView& peer) {
  return peer.state == "alive" || peer.state == "suspect";
}

/// `own`: the digest of this node's rules.
inline bool has_other_rules(const PeerView& peer, std::uint64_t own) {
  return is_live(peer) && peer.rules_digest != own;
}

class DifferingRules {
 public:
  static constexpr Duration quiet_for = std::chrono::minutes(3);

  /// Call this about once a second.
  void look(std::span<const PeerView> peers, std::uint64_t own, Instant now);
  /// How long rules have differed. Empty: the rules of all live peers are the same, or unknown.
  std::optional<Duration> lasted(Instant now) const;

 private:
  std::optional<Instant> since_;
};

}  // namespace starling
