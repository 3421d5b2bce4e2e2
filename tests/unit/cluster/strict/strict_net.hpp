/// Engines with one strict rule. Node 0 is the one under test.
#pragma once

#include <ranges>
#include <set>

#include "../engine/tapped_net.hpp"
#include "gossip/rendezvous.hpp"

namespace starling {

inline RuleSet strict_fixed(Hits limit, std::uint32_t window_s = 3600) {
  RuleSet rules = one_limit(limit, window_s);
  rules.rules[0].admission = Admission::strict;
  return rules;
}

/// A sliding window has no free part, so each allowance comes from a claim.
inline RuleSet strict_sliding(Hits limit, std::uint32_t window_s = 3600) {
  RuleSet rules = strict_fixed(limit, window_s);
  rules.rules[0].algorithm = Algorithm::sliding_window;
  return rules;
}

struct StrictNet : TappedNet {
  using TappedNet::TappedNet;
  struct Outcome {
    bool allowed = false;
    Duration waited = {};  ///< one round trip without delay takes two ticks
  };

  StrictCounts counts() { return engine(0).counts().strict; }

  /// A request that may wait. No time passes.
  CountedDecision offer(std::string_view caller, Hits hits = 1, std::size_t node = 0) {
    const Entry entry{"principal", caller};
    const Descriptor descriptor{std::span(&entry, 1)};
    return engine(node).decide({.descriptors = std::span(&descriptor, 1), .hits = hits}, now, wall(),
                               BeginsCall::yes, MayWait::yes);
  }
  Outcome await(const CountedDecision& offered, std::size_t node = 0) {
    Outcome outcome{.allowed = offered.allowed};
    bool is_decided = offered.waiting == 0;
    outcome.waited = run_until([&] {
      while (const auto late = engine(node).take_decided()) {
        if (late->number() != offered.waiting) continue;
        is_decided = true;
        outcome.allowed = late->decision().allowed;
      }
      return is_decided;
    });
    return outcome;
  }
  Outcome request(std::string_view caller, Hits hits = 1, std::size_t node = 0) {
    return await(offer(caller, hits, node), node);
  }

  /// What a peer would ask about the caller's counter if it had this limit.
  wire::Stake stake(std::string_view caller, Hits limit, Hits keep) {
    const Entry entry{"principal", caller};
    const Descriptor descriptor{std::span(&entry, 1)};
    const CounterId id = engine(0).peek({.descriptors = std::span(&descriptor, 1)}, now, wall()).counters[0];
    const bool slides = rules.rules[0].algorithm == Algorithm::sliding_window;
    return {.key = id.key,
            .window_id = id.window.id,
            .limit = limit,
            .keep = keep,
            .window_s = id.window.length_s,
            .shape = slides ? wire::Stake::Shape::sliding : wire::Stake::Shape::fixed,
            .rule = id.label.rule()};
  }
  /// Asks node 0 in the name of node 1, and returns what it has admitted and may still admit.
  Hits ceiling(const wire::Stake& asked) {
    REQUIRE(tell(wire::Claim{.time = 1, .stakes = {asked}}));
    deliver();
    return claims(0, 1).back().ceilings.at(0).current;
  }
  /// Takes the caller's counter from its home at node 0, as any full claim does. Forgets the recorded
  /// packets.
  void leave_home(std::string_view caller) {
    ceiling(stake(caller, rules.rules[0].limits[0].requests, hits_max));
    packets.clear();
  }
  /// A caller whose counter has its home at this node.
  std::string caller_at_home(std::size_t home) {
    for (int number = 0;; ++number) {
      std::string caller = "caller " + std::to_string(number);
      const CounterKey key = stake(caller, 1, 0).key;
      const auto weight_of = [&](std::size_t node) { return rendezvous_mix(key.value ^ origin(node).value); };
      if (std::ranges::max(std::views::iota(std::size_t{0}, sides.size()), {}, weight_of) == home)
        return caller;
    }
  }
  std::uint64_t view() const {
    std::uint64_t sum = 0;
    for (std::size_t node = 0; node < sides.size(); ++node) sum += rendezvous_mix(origin(node).value);
    return sum;
  }
  /// How many different claims of node 0 are recorded.
  std::size_t claims_count() const {
    std::set<std::uint64_t> ids;
    for (const wire::Claim& claim : claims(0, 1))
      if (!claim.stakes.empty()) ids.insert(claim.time);
    return ids.size();
  }
};

}  // namespace starling
