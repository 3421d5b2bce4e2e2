// `starling-chaos` runs simulated clusters with random faults, and checks them at every step. A seed
// determines the whole scenario, so a failure can be reproduced.
#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <cstdint>
#include <cstdio>
#include <string>
#include <utility>
#include <vector>

#include "chaos/chaos.hpp"
#include "chaos/restarts.hpp"

namespace starling::sim {
namespace {

struct Run {
  std::vector<std::string> story;
  std::string figures;
  std::string failure;  ///< empty: all checks passed
  double virtual_s = 0;
};

Run chaos_run(std::uint64_t seed) {
  ChaosReport report = run_chaos({.seed = seed});
  return {.story = std::move(report.story),
          .figures = fmt::format(
              "{} requests, {} datagrams, {} checks, {:.1f} virtual seconds, trace {:016x}", report.requests,
              report.datagrams, report.checks, report.virtual_s, report.trace_hash),
          .failure = std::move(report.failure),
          .virtual_s = report.virtual_s};
}

Run restarts_run(std::uint64_t seed) {
  RestartReport report = run_restarts(seed);
  return {
      .story = std::move(report.story),
      .figures = fmt::format(
          "{} hits, {} of at most {} lost, {} runs of nodes, {} shares in a counter, {:.1f} virtual seconds",
          report.admitted, report.lost, report.may_lose, report.lives, report.shares_most, report.virtual_s),
      .failure = std::move(report.failure),
      .virtual_s = report.virtual_s};
}

int tell_story(const Run& run) {
  for (const std::string& line : run.story) fmt::print("{}\n", line);
  fmt::print("{}\n{}\n", run.figures, run.failure.empty() ? "all checks passed" : run.failure);
  return run.failure.empty() ? 0 : 1;
}

int run_range(Run (*run_seed)(std::uint64_t), std::uint64_t first, std::uint64_t last) {
  std::uint64_t failed_count = 0;
  double virtual_s = 0;
  for (std::uint64_t done = 0; done <= last - first; ++done) {
    const Run run = run_seed(first + done);
    virtual_s += run.virtual_s;
    if (run.failure.empty()) continue;
    ++failed_count;
    fmt::print("{}\n", run.failure);
    (void)std::fflush(stdout);
  }
  fmt::print("seeds {}:{}: {} failed, {:.0f} virtual seconds\n", first, last, failed_count, virtual_s);
  return failed_count == 0 ? 0 : 1;
}

int run_program(int argc, char** argv) {
  CLI::App app("Runs simulated clusters with random faults, and checks them at every step");
  app.footer("Exit codes: 0 all checks passed, 1 a check failed, 2 wrong usage.");

  std::uint64_t seed = 1;
  CLI::Option* one =
      app.add_option("--seed", seed,
                     "Tell the story of this seed. Seeds from 1000000000 on also have strict "
                     "and confirmed rules, token buckets, bans and rolling windows. About half of those from "
                     "2000000000 on also have gateways with queues and renewals [default: 1]")
          ->check(CLI::NonNegativeNumber);
  std::pair<std::uint64_t, std::uint64_t> seeds;
  const CLI::Option* range = app.add_option("--seeds", seeds, "Run these seeds, and print those that fail")
                                 ->type_name("FIRST:LAST")
                                 ->delimiter(':')
                                 ->check(CLI::NonNegativeNumber)
                                 ->excludes(one);
  bool restarts = false;
  app.add_flag("--restarts", restarts,
               "Instead, restart nodes with a budget per month again and again, in order and by SIGKILL, and "
               "check that no hit is lost or counted twice");

  try {
    app.parse(argc, argv);
    if (seeds.first > seeds.second)
      throw CLI::ValidationError("--seeds", "expected FIRST:LAST such as 1:100, found a larger FIRST");
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : 2;
  }

  const auto run_seed = restarts ? restarts_run : chaos_run;
  return range->count() > 0 ? run_range(run_seed, seeds.first, seeds.second) : tell_story(run_seed(seed));
}

}  // namespace
}  // namespace starling::sim

int main(int argc, char** argv) {
  return starling::sim::run_program(argc, argv);
}
