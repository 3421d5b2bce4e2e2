/// Gets the questions of claims to the voters: directly, and through a relay where a link seems broken.
#pragma once

#include "gossip/gossip.hpp"
#include "strict/voters.hpp"

namespace starling {

/// A time as `wire::Claim::sent_ns`.
inline std::uint64_t ns_of(Instant now) {
  return static_cast<std::uint64_t>(now.time_since_epoch().count());
}

class ClaimSender {
 public:
  /// Both must outlive this.
  ClaimSender(Voters& voters, Gossip& gossip) : voters_(voters), gossip_(gossip) {}

  /// Sends `question` to the voter at this position. False if no answer is to be expected, because that voter
  /// is silent, or has become so with this repeat.
  bool ask(wire::Claim& question, std::size_t voter, bool is_repeated, Instant now, Effects& effects);
  /// Asks the silent voters whether they answer again, if that is due. Returns when it is due next.
  Instant probe(Instant now, Effects& effects);
  /// As a relay, for a question or an answer between two peers.
  void pass_on(const wire::Claim& message, Instant now, Effects& effects);

  OriginId self() const { return gossip_.origin_id(own_origin); }

 private:
  void send(wire::Claim& question, std::size_t voter, bool is_repeated, Instant now, Effects& effects);

  Voters& voters_;
  Gossip& gossip_;
  Instant next_probe_;
};

}  // namespace starling
