/// An attacker in the simulated network who sees every datagram, has no key, and sends replayed, changed
/// and invented datagrams until the fault ends.
///
/// - Replays: to the same node, another node or the other port, from other addresses, at once or minutes
///   later, datagrams of dead nodes, and one datagram thousands of times.
/// - Changes: each bit in turn, any length from 0 to the maximum of UDP, the header of one datagram with
///   the body of another, sealed packets marked as plain.
/// - Inventions: sealed packets with the right key id and any mark, origin and counter.
///
/// The forgers of `strangers.hpp` run at the same time. No node may accept any of these packets as
/// something that it is not.
#pragma once

#include <memory>
#include <string>

#include "chaos/faults.hpp"

namespace starling::sim {

class Outsiders final : public Fault {
 public:
  Outsiders();
  ~Outsiders() override;
  std::string begin(Simulation& simulation) override;
  void end(Simulation& simulation) override;

 private:
  class Play;
  static void again(const std::shared_ptr<Play>& play);

  std::shared_ptr<Play> play_;
};

}  // namespace starling::sim
