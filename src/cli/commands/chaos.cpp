#include "cli/commands/chaos.hpp"

#include <fmt/format.h>

#include <cstdio>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

#include "cli/terminal/progress_bar.hpp"
#include "sim/chaos.hpp"
#include "sim/restarts.hpp"

namespace starling::cli {

int tell_chaos(std::uint64_t seed) {
  const sim::ChaosReport report = sim::run_chaos({.seed = seed});
  for (const std::string& line : report.story) fmt::print("{}\n", line);
  fmt::print("{} requests, {} datagrams, {} checks, {:.1f} virtual seconds, trace {:016x}\n", report.requests,
             report.datagrams, report.checks, report.virtual_s, report.trace_hash);
  fmt::print("{}\n", report.failure.empty() ? "all checks passed" : report.failure);
  return report.failure.empty() ? 0 : 1;
}

namespace {

/// `run(seed)` returns the failure, the virtual seconds and a number that `counted` names.
template <class Run>
int run_band(std::uint64_t first, std::uint64_t last, std::string_view counted, const Run& run) {
  std::uint64_t failed = 0;
  double virtual_s = 0;
  std::uint64_t total = 0;
  ProgressBar bar;
  const double count = static_cast<double>(last - first) + 1;
  for (std::uint64_t done = 0; done <= last - first; ++done) {
    const auto [failure, lasted_s, found] = run(first + done);
    virtual_s += lasted_s;
    total += found;
    bar.show(static_cast<double>(done) / count);
    if (failure.empty()) continue;
    ++failed;
    bar.clear();
    fmt::print("{}\n", failure);
    std::fflush(stdout);
  }
  bar.clear();
  fmt::print("seeds {}:{}: {} failed, {:.0f} virtual seconds, {} {}\n", first, last, failed, virtual_s, total,
             counted);
  return failed == 0 ? 0 : 1;
}

}  // namespace

int run_chaos_band(std::uint64_t first, std::uint64_t last) {
  return run_band(first, last, "checks", [](std::uint64_t seed) {
    sim::ChaosReport report = sim::run_chaos({.seed = seed});
    return std::tuple(std::move(report.failure), report.virtual_s, report.checks);
  });
}

int run_restarts_band(std::uint64_t first, std::uint64_t last) {
  return run_band(first, last, "runs of nodes", [](std::uint64_t seed) {
    sim::RestartReport report = sim::run_restarts(seed);
    return std::tuple(std::move(report.failure), report.virtual_s, report.lives);
  });
}

int tell_restarts(std::uint64_t seed) {
  const sim::RestartReport report = sim::run_restarts(seed);
  for (const std::string& line : report.story) fmt::print("{}\n", line);
  fmt::print(
      "{} hits, {} of at most {} lost, {} runs of nodes, {} shares in a counter, {:.1f} virtual seconds\n",
      report.admitted, report.lost, report.may_lose, report.lives, report.shares_most, report.virtual_s);
  fmt::print("{}\n", report.failure.empty() ? "all checks passed" : report.failure);
  return report.failure.empty() ? 0 : 1;
}

}  // namespace starling::cli
