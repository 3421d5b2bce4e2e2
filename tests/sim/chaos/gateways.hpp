/// Simulates gateways that let requests wait for the pool, renew their calls, and report the costs. They
/// follow protocol/queue.md, "Gateway and node", and protocol/gateways.md, "Renew a call".
///
/// A gateway stays with one node until that is down or paused. In some runs it also sends messages elsewhere
/// without need. This class only acts, and records what it did (`pool.hpp`).
#pragma once

#include <functional>
#include <vector>

#include "chaos/pool.hpp"

namespace starling::sim {

class Gateways {
 public:
  struct Hooks {
    /// False if no gateway would ask this node, although it runs.
    std::function<bool(NodeIndex)> is_listed;
    /// Called for each answer to a check, before the record has it.
    std::function<void(const PoolCall&, const Contact&, const CountedDecision&)> on_answer;
  };

  /// All references must outlive this.
  Gateways(Simulation& simulation, const Pool& pool, Random& random, Hooks hooks);
  /// Timers of the simulation point to this object.
  Gateways(const Gateways&) = delete;
  Gateways& operator=(const Gateways&) = delete;

  /// Requests arrive from now on.
  void open();
  /// No more requests arrive, the waiting ones leave, and the running calls end.
  void close();

  /// One of the gateways does nothing for this time. Both functions return a line for the story.
  std::string stall_one(Duration length);
  /// One of the gateways forgets all its requests and calls, as after a restart.
  std::string lose_one();

  const PoolCalls& calls() const { return calls_; }

 private:
  struct Gateway {
    NodeIndex node = 0;
    Duration wait{};  // `starling-wait`
    Instant stalled_until;
    std::size_t first_call = 0;  // it has forgotten those with lower numbers
  };

  void plan_arrival(std::uint64_t opening);
  void arrive();
  void ask(PoolCall& call);
  void await_answer(PoolCall& call, std::size_t checks_count);
  void on_answer(PoolCall& call, const CountedDecision& decision);
  Duration draw_call_length();
  void renew(PoolCall& call);
  void end(PoolCall& call);
  void report(PoolCall& call, std::optional<NodeIndex> node);

  /// Runs the step when the call's gateway is awake, and never if it has forgotten the call.
  void after(Duration delay, const PoolCall& call, std::function<void()> step);
  std::optional<NodeIndex> choose_node(const PoolCall& call);
  bool answers(NodeIndex node) const;
  Contact contact_with(NodeIndex node) const;
  Duration between(Duration least, Duration most);

  Simulation& simulation_;
  const Pool& pool_;
  Random& random_;
  Hooks hooks_;
  std::vector<Gateway> gateways_;
  double arrivals_per_s_;
  double head_start_share_;
  double stray_share_;  // of the messages, which go to any node
  bool is_open_ = false;
  std::uint64_t openings_count_ = 0;
  PoolCalls calls_;
};

}  // namespace starling::sim
