/// Checks the invariants inside one node's membership and gossip, after each step of the simulator.
///
/// The ledger sees only counts. A stale cache or a lost timer can hide behind correct counts for a long time,
/// so these checks read the parts themselves. They only read: a check that refreshed a cache would hide its
/// bug.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "gossip/gossip.hpp"
#include "membership/membership.hpp"

namespace starling::sim {

class InnerChecks {
 public:
  /// Both must outlive this.
  InnerChecks(const Membership& membership, const Gossip& gossip)
      : membership_(membership), gossip_(gossip) {}

  /// Returns the first broken invariant as text; empty if all hold. Call it after every tick and datagram,
  /// because some checks compare with the previous call.
  std::string check();

 private:
  /// An origin at the previous call.
  struct SeenOrigin {
    OriginId id;
    Version watermark;
    bool had_refused = false;
    bool was_doubted = false;
  };

  std::string check_live_peers();
  std::string check_census() const;
  std::string check_streams() const;
  std::string check_origins() const;
  std::string check_watermarks();
  bool may_have_fallen(const SeenOrigin& before, const Origin& now) const;

  const Membership& membership_;
  const Gossip& gossip_;
  // As of the previous call.
  std::vector<OriginId> live_;
  std::uint64_t live_changes_ = 0;
  std::vector<SeenOrigin> origins_;  // by row
  std::uint64_t refetches_ = 0;
  OriginId counted_as_;
};

}  // namespace starling::sim
