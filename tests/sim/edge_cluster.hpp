/// A simulated cluster for the edges of strict admission: large tables, seed lists, corrections and refunds.
#pragma once

#include <fmt/format.h>

#include <algorithm>
#include <numeric>

#include "rules_file/config_file.hpp"
#include "support.hpp"

namespace starling::sim {

/// A strict rule for each `principal`, and an optimistic one for each `filler`.
inline SimulationOptions edge_options(std::uint64_t seed, std::size_t nodes, Hits limit,
                                      WhenIsolated isolated) {
  SimulationOptions options = small_cluster(seed, nodes, limit, 3600);
  options.check_every_step = false;
  Rule filler = options.rules.rules[0];
  filler.name = "filler";
  filler.admission = Admission::optimistic;
  filler.match[0].key = "filler";
  filler.limits[0].requests = 100;
  options.rules.rules[0].admission = Admission::strict;
  options.rules.rules[0].when_isolated = isolated;
  options.rules.rules.push_back(filler);
  return options;
}

/// `rules`: the items of a YAML list, with commas between them.
inline SimulationOptions written_options(std::uint64_t seed, std::size_t nodes, const std::string& rules) {
  SimulationOptions options = small_cluster(seed, nodes, 1, 1);
  options.check_every_step = false;
  const auto config = parse_config("rules: [" + rules + "]", "drawn");
  if (!config) FAIL(config.error().front().to_string());
  options.rules = config->rules;
  return options;
}

struct EdgeCluster : Simulation {
  using Simulation::Simulation;

  void pass(Duration time) { run_until(now() + time); }
  bool reaches(NodeIndex node, EngineState state, Duration within = seconds(120)) {
    return run_until([&] { return engine(node).state() == state; }, now() + within);
  }
  void stop(NodeIndex node) {
    leave(node, seconds(10));
    REQUIRE(reaches(node, EngineState::left));
    kill(node);
  }
  std::size_t counters_at(NodeIndex node) { return engine(node).counts().counters_used; }

  /// `asked`: a request without descriptors.
  void send(NodeIndex node, std::vector<Entry> entries, Request asked, OnDecision is_decided) {
    const Descriptor descriptor{.entries = entries};
    asked.descriptors = std::span(&descriptor, 1);
    offer(node, asked, std::move(is_decided));
  }
  /// Sends `each` requests to all these nodes at once, and returns how many pass.
  Hits burst(const std::vector<NodeIndex>& nodes, Hits each, const std::vector<Entry>& entries) {
    Hits passed = 0;
    for (const NodeIndex node : nodes)
      for (Hits i = 0; i < each; ++i)
        send(node, entries, {}, [&](const CountedDecision& decision) { passed += decision.allowed ? 1 : 0; });
    pass(milliseconds(600));
    return passed;
  }
  Hits burst(const std::vector<NodeIndex>& nodes, Hits each, std::string_view caller) {
    return burst(nodes, each, std::vector<Entry>{{.key = "principal", .value = caller}});
  }
  /// Returns at once when the request is decided: its lease, or nothing if it is denied.
  std::optional<std::string> call(NodeIndex node, std::string_view caller) {
    std::optional<std::string> lease;
    bool is_decided = false;
    send(node, {{.key = "principal", .value = caller}}, {}, [&](const CountedDecision& decision) {
      is_decided = true;
      if (decision.allowed) lease = decision.lease;
    });
    REQUIRE(run_until([&] { return is_decided; }, now() + seconds(1), std::chrono::microseconds(50)));
    return lease;
  }
  void fill(NodeIndex node, std::size_t count) {
    for (std::size_t i = 0; i < count; ++i)
      send(node, {{.key = "filler", .value = std::to_string(filled_count++)}}, {},
           [](const CountedDecision&) {});
  }
  /// As `counters set`.
  void correct(NodeIndex node, std::string_view caller, Hits used, std::string_view key = "principal") {
    struct : Effects {  // the list of corrections is repaired like any lost packet
      void send(Port /*via*/, const Endpoint& /*to*/, std::span<const std::byte> /*datagram*/) override {}
      void notify(const Notice& /*notice*/) override {}
    } nowhere;
    const Entry entry{.key = key, .value = caller};
    const Descriptor descriptor{.entries = std::span(&entry, 1)};
    Engine& at = engine(node);
    REQUIRE(at.admin().correct({.descriptors = std::span(&descriptor, 1)}, at.rules().rules[0].name, used,
                               "test", now(), wall(node), nowhere) == 1);
    send(node, {entry}, {.hits = 0}, [](const CountedDecision&) {});  // arms the node's timer
  }
  std::vector<NodeIndex> all() const {
    std::vector<NodeIndex> nodes(nodes_count());
    std::iota(nodes.begin(), nodes.end(), 0);
    return nodes;
  }
  void cut_both(NodeIndex a, NodeIndex b) {
    network().cut(a, b);
    network().cut(b, a);
  }

  std::size_t filled_count = 0;
};

}  // namespace starling::sim
