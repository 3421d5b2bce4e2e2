/// Simulates clients whose calls have leases, and checks what becomes of the calls.
///
/// A call is begun at one node and ended at another, or at several, late, or never. So each check has two
/// bounds: what the node must know by now, and what it may know:
/// - slots: a node counts its own calls from their beginning until it is told their end or the lease is over,
///   and never those that it knows to have ended;
/// - costs: a cost counts once, in the window in which it is told;
/// - refunds: no call gives back more than it was told once, nor in a window in which it was not charged.
///   Only a fault can keep a second node that has taken the lease from taking its refund back;
/// - rest: when all is quiet and all leases are over, nothing counts as running on any node.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/random.hpp"
#include "rules/rules.hpp"
#include "sim/simulation.hpp"

namespace starling::sim {

class CallingClients {
 public:
  /// The key that only these clients send, and that only their rule matches.
  static constexpr std::string_view key = "caller";

  explicit CallingClients(std::uint64_t seed) : random_(seed) {}

  /// Draws their rule. All windows of its limits have one of the lengths.
  Rule draw_rule(const std::vector<std::uint32_t>& windows_s);
  /// Schedules calls until `until`. `is_calm`: there are no more faults.
  void call_until(Simulation& simulation, Instant until, bool is_calm);
  /// Returns the first violated check as text; empty if there is none.
  const std::string& failure() const { return failure_; }
  /// Runs until all leases are over, and checks that nothing is held any more.
  void rest(Simulation& simulation);
  /// After this time without calls, nodes count nothing more about them.
  Duration lasts() const { return std::chrono::seconds(rule_.lease_s + 1); }

 private:
  struct Call {
    std::string client;
    std::string lease;
    OriginId lender;
    Instant begun;
    Window window;                   // in which it has taken its slot
    std::vector<CounterId> charged;  // with `estimate`, or nothing
    Hits estimate = 0;
    bool is_early = false;                  // its lender's clock was ahead
    Hits given_back = 0;                    // the highest that was told
    bool is_calm = false;                   // begun after the faults
    bool is_returned = false;               // at any node
    bool is_ended = false;                  // its lender was told, by a client
    int taken_count = 0;                    // nodes that have taken its lease as a new one
    std::map<CounterId, Hits> booked = {};  // what these were told together
  };

  /// Of counters, by one node.
  struct Refusals {
    std::uint64_t count = 0;
    Instant seen_at;  // when `count` has last grown
  };

  void schedule(Simulation& simulation, Instant until, bool is_calm);
  void begin(Simulation& simulation, Instant until, bool is_calm);
  void end(Simulation& simulation, std::size_t call);
  void check_slots(Simulation& simulation, NodeIndex node, const std::string& client);
  void look_at_refusals(Simulation& simulation);
  bool has_early_call(const std::string& client, const Window& current) const;
  void check_amounts(Simulation& simulation);
  void fail(std::string why) {
    if (failure_.empty()) failure_ = std::move(why);
  }

  Random random_;
  Rule rule_;
  std::vector<Call> calls_;
  std::map<std::string, CounterKey> slots_;  // by client
  std::map<CounterId, Hits> costs_;          // that nodes have counted, by what clients know
  std::string failure_;
  std::map<OriginId, Refusals> refusals_;
};

}  // namespace starling::sim
