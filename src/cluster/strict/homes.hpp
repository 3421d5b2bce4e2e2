/// Lets a claim ask one node instead of all.
///
/// The key of a counter selects its *home*. A *short* claim tells the home the most that its node may use. It
/// gets the total of all such *promises*, of the known hits, and of the free parts. What that leaves may be
/// granted, because the last short claim at the home has seen all others. If it leaves nothing, or the home
/// is silent, the request takes a *full* claim to all peers. So a home denies nothing, and nothing is lost
/// with it.
///
/// A node that has seen a full claim *marks* the counter, and begins no short claim for it. And its answers
/// include its open short claims. So a full claim sees all short ones, and needs nothing from the home.
///
/// The hard case is a change of the members (`settling.hpp`). protocol/claims.md has the proof.
#pragma once

#include <optional>

#include "strict/claim_marks.hpp"
#include "strict/promises.hpp"
#include "strict/settling.hpp"
#include "strict/wants.hpp"

namespace starling {

class Homes {
 public:
  /// The total of a home that proves nothing.
  static constexpr wire::Ceiling refusal{.current = wire::claim_number_max};

  /// All references must outlive this.
  Homes(const Voters& voters, const Allowances& allowances, Gossip& gossip, const CounterTable& counters)
      : voters_(voters),
        gossip_(gossip),
        counters_(counters),
        settling_(voters, gossip),
        promises_(voters, allowances, gossip, counters) {}

  Settling& settling() { return settling_; }
  std::uint64_t view() const { return settling_.view(); }

  /// The position of the counter's home among the voters; nothing if it is this node.
  std::optional<std::size_t> home_of(const CounterId& id) const;
  /// True if a short claim may serve this need.
  bool may_ask(const Want& need, const ClusterState& around) const;
  /// True if a full claim for this need may be `Way::promised`.
  bool may_promise(const Want& need) const;

  /// Call for each counter of a full claim, whether this node asks or answers.
  void on_full_claim(const Account& account);
  /// The same if that counter's want is `Way::promised`.
  void on_promised_claim(const Account& account, const Promise& promise, WallTime wall);
  /// Call for each count of a peer that this node has refused, for lack of space or for its date.
  void on_refused_count(const CounterId& id);

  /// As the home: keeps the promise, and returns the total. `view` is that of the promising node.
  wire::Ceiling on_short_claim(const Account& account, const Promise& promise, std::uint64_t view,
                               const ClusterState& around, Effects& effects);

 private:
  bool may_lack_hits(const CounterId& id, const ClusterState& around) const;

  const Voters& voters_;
  const Gossip& gossip_;
  const CounterTable& counters_;
  Settling settling_;
  ClaimMarks marks_;
  Promises promises_;
};

}  // namespace starling
