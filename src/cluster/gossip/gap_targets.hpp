/// Knows which counts beyond a gap a joining node still has to fetch, and from which peers.
///
/// A node that has read counts from a file cannot tell whether their origin has published others. So it
/// keeps them beyond a gap, as it does with the last counts of a killed node, and its heartbeats list only a
/// hash of them. Each hash that differs from this node's is a target.
///
/// The hashes may never agree, because this node may hold more than the peer. So a target is also reached
/// when the peer has sent all that it holds of the origin, and no packet of that is missing.
///
/// After a crash of all nodes, every hash differs, although each file lacks only the last seconds. So a node
/// with a file first fetches the *tail*: the versions that are newer than its file. Its peers do the same,
/// and then the hashes normally agree. The tail alone proves nothing, because a file can have holes. So if
/// the hashes still differ after some further listings, the *whole pass* follows, which begins at the gap.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "base/time.hpp"
#include "gossip/origin_table.hpp"
#include "membership/membership.hpp"

namespace starling {

class GapTargets {
 public:
  /// Both must outlive this.
  GapTargets(const Membership& membership, const OriginTable& origins)
      : membership_(membership), origins_(origins) {}

  /// Call when a peer lists a holding for the first time.
  void add(OriginId peer, const wire::Holding& holding, Instant now);
  /// Call for each holding that a peer lists, before `add`. Drops the target of a restored origin if the
  /// hashes now agree.
  void on_listed_again(OriginId peer, const wire::Holding& holding, Instant now);
  /// Call after a delta that may answer a pull was merged.
  void on_answer(const Origin& origin, const wire::Delta& delta, Instant now);
  /// Drops the targets that are not worth a wait any more.
  void follow();
  void drop(OriginId origin) { targets_.erase(origin); }
  /// Drops all targets if nothing has arrived for `transfer_stall_max`.
  void drop_if_stalled(Instant now);

  /// The pull that leads on towards a target.
  struct Question {
    OriginId peer;
    Version after;
    std::uint64_t hash = 0;  ///< as the peer has listed it
  };
  /// Nothing if `peer` has no target for this origin, or if that waits for further listings.
  std::optional<Question> question(const Origin& origin, OriginId peer) const;
  /// The same for any peer. Tails come first, because they may make a whole pass needless.
  std::optional<Question> question(const Origin& origin) const;

  bool empty() const { return targets_.empty(); }
  bool has(OriginId origin) const { return targets_.contains(origin); }
  /// Grows when a target is set, and when an answer or an awaited listing leads further.
  std::uint64_t steps_count() const { return steps_count_; }

 private:
  /// The peer needs this time to fetch its own tails, and to list its new hash.
  static constexpr std::uint32_t listings_before_whole_pass = 4;

  enum class Stage : std::uint8_t { tail, waiting, whole_pass };
  struct Target {
    wire::Holding listed;
    Stage stage = Stage::whole_pass;
    Version reached;                   // the peer has nothing more to send up to here in this stage
    Claims received;                   // after a lost packet
    std::uint32_t listings_count = 0;  // while it is waiting
  };
  using ByPeer = std::map<OriginId, Target>;

  bool is_live(OriginId node) const;
  void note_step(Instant now);

  const Membership& membership_;
  const OriginTable& origins_;
  std::map<OriginId, ByPeer> targets_;  // by origin; none is empty
  std::uint64_t steps_count_ = 0;
  Instant stepped_at_{};
};

}  // namespace starling
