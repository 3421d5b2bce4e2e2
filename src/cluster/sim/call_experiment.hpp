/// Predicts what happens to a budget when costs are known only after calls, and how many calls run.
///
/// One caller sends calls through gateways, each beside a node. A gateway asks its node before a call, and
/// reports the end to any node. Engines, network and clock are those of `simulation.hpp`.
///
/// With faults, nodes are killed again and again, each with its gateway and the calls that run there. And one
/// client in a thousand leaves while its gateway asks, so that nobody ever reports the end of its call.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "rules/rules.hpp"
#include "sim/arrivals.hpp"
#include "sim/experiment.hpp"

namespace starling::sim {

/// What a call counts as before its cost is known.
enum class Charging : std::uint8_t {
  hold,     ///< what calls cost in the mean (`expected_cost`)
  later,    ///< nothing: the gateway asks whether anything is left
  reserve,  ///< the highest possible cost; what was too much is given back
};
constexpr std::string_view name(Charging charging) {
  switch (charging) {
    case Charging::hold:
      return "hold";
    case Charging::later:
      return "later";
    case Charging::reserve:
      return "reserve";
  }
  return "unknown";
}

struct CallOptions {
  std::size_t nodes = 3;
  Limit limit{.requests = 100'000, .window_s = 60};
  std::optional<Hits> at_once;  ///< calls at the same time
  Hits cost = 1'500;            ///< of a call, in the mean; one in a hundred costs three times as much
  Hits expected_cost = 0;       ///< in the rules file; 0: `cost`
  Duration length = std::chrono::seconds(8);  ///< of a call, in the mean
  std::uint32_t lease_s = 60;
  double load = 3;  ///< what the offered calls would cost, as a multiple of the limit
  Spread spread = Spread::even;
  Charging charging = Charging::hold;
  bool faults = false;
  LinkOptions link;
  std::uint32_t windows = 30;
  std::uint64_t seed = 1;
};

struct CallResult {
  std::uint64_t offered = 0;
  std::uint64_t permitted = 0;
  double spent_pct_first = 0;  ///< of the limit, in the first window
  Summary spent_pct;           ///< in the others
  double running_mean = 0;
  std::uint64_t running_most = 0;
  /// Calls that still count, on any node, two leases after the last call.
  std::uint64_t stuck = 0;
};

class CallExperiment {
 public:
  explicit CallExperiment(const CallOptions& options);
  ~CallExperiment();
  /// Call it once. `on_progress`: as in `Experiment::run`.
  CallResult run(const std::function<void(double)>& on_progress = {});

 private:
  struct Call {
    NodeIndex node = 0;
    std::string lease;
    Hits cost = 0;
  };

  void settle();
  void offer(const Arrivals::Arrival& arrival);
  void begin(NodeIndex node, std::string lease);
  void end(std::uint64_t number);
  void kill_one();
  bool is_ready(NodeIndex node);
  NodeIndex any_node();  // that is ready
  void count_running(std::int64_t change);
  Hits draw_cost();
  Duration draw_length();

  CallOptions options_;
  Random random_;
  std::unique_ptr<Simulation> simulation_;
  std::unordered_map<std::uint64_t, Call> calls_;  // that run
  std::uint64_t next_call_ = 0;
  std::vector<double> spent_;  // by window
  Instant first_;              // start of the first window
  Instant counted_at_;         // when `running` last changed
  double running_ns_ = 0;      // calls x time
  CallResult result_;
};

}  // namespace starling::sim
