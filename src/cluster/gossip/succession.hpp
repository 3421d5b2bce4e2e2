/// Lets a new node go on counting where one that has left has stopped, so that the number of origins stays
/// small in long windows.
///
/// Each run of a node is an origin with shares of its own, and nothing is removed within a window. With a
/// restart a day, a counter of a month would have 30 shares for each node. So in long windows a new node does
/// not begin shares of its own. It *continues* an origin that has ended: it adds its hits to the shares of
/// that origin, and publishes them under its name. To all other nodes, also to those that know nothing of
/// this, that origin just counts on. No share is ever copied or added up, so no sum can rise by it.
///
/// This is right as long as at most one node counts under an origin at any time. So the right to do so is a
/// thing that only its holder can give away:
/// - A node that leaves bequeaths its right to one peer, in its last heartbeats. It does not publish any
/// more.
/// - That peer hands the right to the next node that joins and wants one. It never uses or gives it again.
/// - `turn` grows with each change of hands, so a heartbeat that arrives again does not bring a right back.
/// - The heir begins only when it holds all that its predecessor has published.
///
/// A right that no peer can take is saved, and what is saved can be copied. So such a right is only a *claim*
/// at first: the node names it while it joins, and drops it unless every listed node has answered and none
/// contests it. Two nodes that count under one origin nevertheless both go back to their own as soon as they
/// notice it (`LongWindows::end_clash`).
///
/// A right can be lost, by a crash or a lost packet. Then the origin stays as it is until its windows end,
/// and the next node counts under its own.
///
/// Source: "identity recycling" in Almeida and Baquero, "Scalable Eventually Consistent Counters over
/// Unreliable Networks"; here without moving values, because released nodes would count them twice.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "base/ids.hpp"
#include "wire/messages.hpp"

namespace starling {

class Succession {
 public:
  static constexpr std::size_t rights_max = 64;

  explicit Succession(OriginId self) : self_(self) {}

  /// What this node says about itself in heartbeats.
  wire::Heirship heirship() const { return decided_ ? wire::Heirship::knows : wire::Heirship::wants; }

  /// False while this node may still continue another origin: until then it publishes nothing in long
  /// windows.
  bool decided() const { return decided_; }
  /// The origin that this node continues. Nothing: it counts under its own.
  const std::optional<wire::Bequest>& continued() const { return continued_; }
  /// Decides it for good. `is_whole`: this node holds everything of that origin up to the version in the
  /// bequest, and nobody else counts under it.
  void decide(const std::function<bool(const wire::Bequest&)>& is_whole);

  /// Takes a right that was given to this node.
  void take(const wire::Bequest& given);
  /// Notes a right that was saved. It is lost unless `check` confirms it before `decide`.
  void claim(const wire::Bequest& saved);
  const std::vector<wire::Bequest>& claims() const { return claims_; }
  /// The first origin that this node claims; 0: none.
  OriginId claimed() const { return claims_.empty() ? OriginId{} : claims_.front().origin; }
  /// Drops the rights that another node uses, has used or claims. The claims become rights if this node
  /// `has_heard_all` and none of them is contested: one copy shows that all are copies.
  void check(const std::function<bool(const wire::Bequest&)>& is_contested, bool has_heard_all);
  /// This node counts under its own origin from now on. Its spare rights may be copies too, and are dropped.
  void renounce();

  /// Call for each heartbeat of a live peer.
  void on_heirship(OriginId peer, wire::Heirship heirship);
  /// The peer is gone. What was given to it is lost, because it may have used it.
  void forget(OriginId peer) { given_.erase(peer); }
  /// The rights to tell this peer about; they are its own from now on. It is told until it says that it has
  /// decided.
  std::vector<wire::Bequest> hand_over(OriginId peer);

  /// This node counts no more. `last`: the last version of the origin under which it has counted in long
  /// windows; nothing if it never has. Returns all rights that it leaves behind.
  std::vector<wire::Bequest> end(std::optional<Version> last);

  /// Rights that nobody uses at the moment.
  std::size_t spare_count() const { return spare_.size(); }

 private:
  OriginId self_;
  bool decided_ = false;
  std::optional<wire::Bequest> continued_;
  std::vector<wire::Bequest> spare_;
  std::vector<wire::Bequest> claims_;
  std::map<OriginId, std::uint32_t> turns_;  ///< the highest turn of each origin that this node has had
  std::map<OriginId, std::vector<wire::Bequest>> given_;  ///< to peers that have not decided yet
};

}  // namespace starling
