/// Predicts the accuracy and the cost of a cluster: one limit, one principal and a steady load. Measures
/// how much is admitted beyond the limit, how much is denied too early, and how many packets gossip needs.
///
/// It runs real engines (`simulation.hpp`): lets the cluster settle, offers load for one window to warm up,
/// then measures whole windows. The results come from the ledger, which knows what no node knows: the sum
/// of all admissions at every moment. The same seed gives the same load, whatever the other options are
/// (`arrivals.hpp`), so two experiments differ only by their options.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "rules/rules.hpp"
#include "sim/arrivals.hpp"
#include "sim/convergence.hpp"
#include "sim/ledger.hpp"
#include "sim/summary.hpp"
#include "sim/true_bucket.hpp"

namespace starling::sim {

/// How the nodes enforce one limit together.
enum class Scheme : std::uint8_t {
  gossip,  ///< as `starling node` does
  split,   ///< each enforces limit / N and sends nothing, as Tyk and Traefik do
};
constexpr std::string_view name(Scheme scheme) {
  return scheme == Scheme::gossip ? "gossip" : "split";
}

struct SimulationOptions;

struct ExperimentOptions {
  std::size_t nodes = 10;
  Limit limit{.requests = 1000, .window_s = 1};
  double load = 10;  ///< requests offered to the whole cluster per window, as a multiple of the limit
  Spread spread = Spread::even;
  LinkOptions link;
  Regions regions;
  Scheme scheme = Scheme::gossip;
  Admission admission = Admission::confirmed;
  std::optional<Duration> fixed_interval;  ///< empty: the flush rule decides when to publish
  std::uint32_t windows = 30;              ///< windows to measure
  std::uint64_t seed = 1;

  /// This cluster, with room for one principal.
  SimulationOptions simulation(std::uint64_t simulation_seed) const;
};

struct ExperimentResult {
  bool settled = true;  ///< all nodes had found each other before the load began
  std::uint64_t offered = 0;
  std::uint64_t admitted = 0;
  Summary over_admission_pct;   ///< admitted beyond the limit, in percent of the limit
  Summary false_rejection_pct;  ///< denied while the cluster was below the limit, in percent of the requests
                                ///< offered
  double admitted_pct_mean = 0;
  double waited_pct = 0;                                    ///< of the requests offered
  Summary wait_ms;                                          ///< of these
  double packets_per_node_per_window = 0;                   ///< datagrams sent
  double bytes_per_node_per_window = 0;                     ///< UDP payload of these datagrams
  std::array<double, purposes_count> packets_by_purpose{};  ///< per node per window
  double bytes_between_regions = 0;                         ///< likewise, with the headers of IPv4 and UDP
  Convergence::Percentiles convergence;
  Convergence::Percentiles
      convergence_at_limit;  ///< of hits admitted when less than 10 % of the limit was left
};

class Experiment {
 public:
  explicit Experiment(const ExperimentOptions& options);
  ~Experiment();

  /// Runs the experiment; call it once. `on_progress` receives the completed share of the virtual time,
  /// from 0 to 1.
  ExperimentResult run(std::function<void(double)> on_progress = {});

 private:
  void start();
  bool is_complete();
  bool settle();
  Instant next_window_start();
  void offer_until(Instant until);
  void offer(NodeIndex node);
  void offer_to_bucket(NodeIndex node);
  void on_decided(NodeIndex node, bool admitted);
  void advance(Instant until);
  std::array<Traffic, purposes_count> traffic();
  void judge_window(std::uint64_t window_id, ExperimentResult& result);

  ExperimentOptions options_;
  std::unique_ptr<Convergence> convergence_;
  std::unique_ptr<Simulation> simulation_;
  std::unique_ptr<Arrivals> arrivals_;
  Arrivals::Arrival next_;
  const Ledger::Counter* judged_ = nullptr;  // the counter of the last request
  // Instead of the ledger, if the limit has a burst. The last two are about the current window.
  TrueBucket bucket_{options_.limit.bucket()};
  Ledger::Entry bucket_truth_;
  double above_bucket_ = 0;
  std::function<void(double)> on_progress_;
  Instant begin_;
  Instant end_;
  Instant next_report_;
  std::vector<double> waits_ms_;
  std::vector<double> over_pct_;
  std::vector<double> false_pct_;
};

}  // namespace starling::sim
