/// A fault that takes real datagrams off the wire and delivers them later, for the first time: all of a
/// link late by the same time, or in reverse order, or one at a time so that a dead sender seems alive.
///
/// These are not replays, and a seal does not show how long a packet was under way. The delayer may have
/// the effects of a slow network: stale views and late acks. It must not keep a dead node alive beyond a
/// bound (the echo in a heartbeat shows its age), undo a newer state, or corrupt a count.
#pragma once

#include <memory>
#include <string>

#include "chaos/faults.hpp"

namespace starling::sim {

class Delayer final : public Fault {
 public:
  /// Takes datagrams during `takes_for`; those that it holds then are still delivered.
  Delayer(std::vector<Link> links, Duration takes_for) : links_(std::move(links)), takes_for_(takes_for) {}
  ~Delayer() override;
  std::string begin(Simulation& simulation) override;
  void end(Simulation& simulation) override;

 private:
  class Play;
  static void again(const std::shared_ptr<Play>& play);

  std::vector<Link> links_;
  Duration takes_for_;
  std::shared_ptr<Play> play_;
};

}  // namespace starling::sim
