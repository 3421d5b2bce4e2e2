/// Finds out when this node may answer as a home (`homes.hpp`) after a change of the members.
///
/// A counter can then have a home that lacks its promises. So the node asks each peer whether it has the same
/// *view* of the members. A peer that says so has dropped its grants, and names the versions that hold all
/// its hits. The node is *settled* when it has these versions of all peers.
#pragma once

#include <optional>
#include <vector>

#include "gossip/gossip.hpp"
#include "strict/voters.hpp"

namespace starling {

class Settling {
 public:
  /// Both must outlive this.
  Settling(const Voters& voters, Gossip& gossip) : voters_(voters), gossip_(gossip) {}

  /// Call when the voters have changed, and all grants and short claims are dropped.
  void on_voters(Instant now);
  /// A digest of all live nodes; 0 before the first call of `on_voters`.
  std::uint64_t view() const { return view_; }
  /// The peer treats this node as silent, so its claims have gone on without it.
  void on_probe(OriginId peer, Instant now);

  bool is_settled();
  /// Asks the peers that have not answered, unless that was done a moment ago.
  void ask(Instant now, Effects& effects);
  /// The same before a short claim needs it. A claim that meets an unsettled home takes its counter from the
  /// home for a whole window, and the busiest callers would meet that first.
  void ask_ahead(Duration heartbeat_interval, Instant now, Effects& effects);
  /// Takes such a question, or its answer.
  void on_message(const wire::Claim& message, const Peer& from, Instant now, Effects& effects);

 private:
  /// They hold all hits that a node had counted before its view.
  struct Versions {
    Version own;
    OriginId counts_as;
    Version continued;  ///< of `counts_as`
  };
  /// A peer that keeps this node from being settled.
  struct Awaited {
    OriginId peer;
    Instant since;  ///< the answer to an earlier question proves nothing
    std::optional<Versions> answer;
  };

  void answer(const wire::Claim& question, const Peer& from, Instant now, Effects& effects);
  void take(const wire::Claim& answer);
  OriginId self() const { return gossip_.origin_id(own_origin); }

  const Voters& voters_;
  Gossip& gossip_;
  std::uint64_t view_ = 0;
  std::vector<Awaited> awaited_;
  Instant asked_at_;
  std::optional<Versions> published_;  // of this node, in this view
};

}  // namespace starling
