#include "chaos/metered_callers.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

namespace starling::sim {

MeteredCallers::MeteredCallers(Simulation& simulation, Options options)
    : simulation_(simulation), options_(std::move(options)), random_(options_.seed) {}

void MeteredCallers::call_until(Instant until) {
  for (std::size_t principal = 0; principal < options_.principals.size(); ++principal)
    schedule(principal, until);
}

void MeteredCallers::schedule(std::size_t principal, Instant until) {
  const double gap_s = -std::log(1.0 - random_.unit()) / options_.calls_per_s;
  const Instant next = simulation_.now() + Duration(static_cast<std::int64_t>(gap_s * 1e9) + 1);
  if (next >= until) return;
  simulation_.at(next, [this, principal, until] {
    call(principal, until);
    schedule(principal, until);
  });
}

void MeteredCallers::call(std::size_t principal, Instant until) {
  const std::string& name = options_.principals[principal];
  if (options_.estimate_share > 0 && random_.chance(options_.estimate_share))
    return call_with_estimate(name, until);
  const bool passes = simulation_.request(random_.below(simulation_.nodes_count()), name, 0).value_or(true);
  if (!passes && !random_.chance(options_.denied_report_share)) return;
  simulation_.at(draw_end(until), [this, &name] {
    const NodeIndex node = random_.below(simulation_.nodes_count());
    if (simulation_.report(node, name, draw_cost())) ++reports_count_;
  });
}

void MeteredCallers::call_with_estimate(const std::string& name, Instant until) {
  const Hits estimate = draw_cost();
  if (!simulation_.request(random_.below(simulation_.nodes_count()), name, estimate).value_or(false)) return;
  simulation_.at(draw_end(until), [this, &name, estimate] {
    const NodeIndex node = random_.below(simulation_.nodes_count());
    if (simulation_.give_back(node, name, random_.below(estimate) + 1)) ++reports_count_;
  });
}

Instant MeteredCallers::draw_end(Instant until) {
  const Duration length(
      static_cast<std::int64_t>(random_.unit() * static_cast<double>(options_.call_length_max.count())));
  return std::min(simulation_.now() + length, until - Duration(1));
}

/// Distributed evenly over the orders of magnitude, so that most costs are far below the maximum.
Hits MeteredCallers::draw_cost() {
  return static_cast<Hits>(std::pow(static_cast<double>(options_.cost_max), random_.unit()));
}

}  // namespace starling::sim
