/// Simulates callers whose cost is known only after the call, as behind a gateway in front of a language
/// model.
///
/// Before a call the gateway checks with `hits=0` whether anything is left. After the call it reports the
/// hits used. Each goes to a random node. A report may be many times what was left, and may arrive after
/// other callers have used that up. Some gateways also report a cost for denied calls.
///
/// Other callers are charged an estimate before the call, and get back at the end what was too much.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/random.hpp"
#include "sim/simulation.hpp"

namespace starling::sim {

class MeteredCallers {
 public:
  struct Options {
    std::vector<std::string> principals;
    double calls_per_s = 1;  ///< of each principal
    Duration call_length_max = std::chrono::seconds(2);
    Hits cost_max = 1;  ///< most calls cost far less
    double denied_report_share = 0.2;
    double estimate_share = 0;  ///< of the calls
    std::uint64_t seed = 1;
  };
  /// The simulation and this object must outlive the calls.
  MeteredCallers(Simulation& simulation, Options options);

  /// Schedules calls at random times from now on. The last report comes before `until`.
  void call_until(Instant until);

  std::uint64_t reports_count() const { return reports_count_; }

 private:
  void schedule(std::size_t principal, Instant until);
  void call(std::size_t principal, Instant until);
  void call_with_estimate(const std::string& name, Instant until);
  Instant draw_end(Instant until);
  Hits draw_cost();

  Simulation& simulation_;
  Options options_;
  Random random_;  // separate, so that these callers do not change the other random draws
  std::uint64_t reports_count_ = 0;
};

}  // namespace starling::sim
