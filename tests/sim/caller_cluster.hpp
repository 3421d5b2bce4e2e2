/// A simulated cluster with one rule for each `k`. It plans requests of named callers, and counts the
/// outcomes.
#pragma once

#include <cmath>
#include <map>
#include <string>

#include "edge_cluster.hpp"

namespace starling::sim {

using std::chrono::microseconds;

struct CallerCluster : EdgeCluster {
  struct Setup {
    std::uint64_t seed = 1;
    std::size_t nodes = 3;
    std::size_t spare_nodes = 0;  ///< that start later
  };
  struct Planned {
    Duration after{};
    NodeIndex node = 0;
    std::string caller;
    std::uint16_t status = 401;  ///< with which its call ends, if it gets a lease
    Duration lasts = milliseconds(5);
  };
  struct Outcomes {
    Hits offered = 0;
    Hits passed = 0;
  };

  std::vector<NodeIndex> serving;  ///< the nodes that DNS lists and that get requests
  std::map<std::string, Outcomes> callers;
  std::map<NodeIndex, Outcomes> by_node;
  std::map<Denial, Hits> denials;
  Duration longest_wait{};

  /// `rule`: its keys after `match`. Returns when the nodes have met and their homes are settled, at the
  /// start of a minute.
  CallerCluster(std::string_view rule, const Setup& setup) : EdgeCluster(options_for(rule, setup)) {
    for (NodeIndex node = 0; node < setup.nodes; ++node) serving.push_back(node);
    for (const NodeIndex node : serving) start(node);
    list_in_dns(serving);
    for (NodeIndex node = 0; node < nodes_count(); ++node) set_clock_skew(node, seconds(54));
    pass(seconds(6));
    for (const NodeIndex node : serving) REQUIRE(engine(node).state() == EngineState::ready);
  }

  NodeIndex any_node() { return serving[random().below(serving.size())]; }
  Duration within(Duration span) { return Duration(random().below(span.count())); }

  void plan(const Planned& planned) {
    at(now() + planned.after, [this, planned] { ask(planned); });
  }
  /// Sends requests at random times and to random nodes.
  void run_traffic(Duration length, int per_second, const std::function<Planned()>& draw) {
    for (std::int64_t i = 0; i < per_second * length / seconds(1); ++i) {
      Planned planned = draw();
      planned.after = within(length);
      planned.node = any_node();
      plan(planned);
    }
    pass(length);
  }
  /// One of a million callers, by Zipf's law.
  std::string zipf_caller() { return std::to_string(std::lround(std::pow(1.8e6, random().unit()) / 1.8)); }

  /// Starts the spare node, and then stops the oldest one. `run` lets so much time pass.
  void replace_oldest(NodeIndex spare, Duration step, const std::function<void(Duration)>& run) {
    std::vector<NodeIndex> listed = serving;
    listed.push_back(spare);
    start(spare);
    list_in_dns(listed);
    run(step);
    REQUIRE(engine(spare).state() == EngineState::ready);

    const NodeIndex oldest = serving.front();
    serving.assign(listed.begin() + 1, listed.end());
    leave(oldest, seconds(1));
    run(step / 2);
    list_in_dns(serving);
    run(step / 2);
    REQUIRE(engine(oldest).state() == EngineState::left);
    add_sent_by(oldest, sent_by_gone_);
    kill(oldest);
  }

  /// Since the start, by the serving nodes and those that they have replaced.
  std::uint64_t datagrams_count(std::optional<Purpose> only = {}) {
    Sent sent = sent_by_gone_;
    for (const NodeIndex node : serving) add_sent_by(node, sent);
    return only ? sent[static_cast<std::size_t>(*only)] : std::reduce(sent.begin(), sent.end());
  }
  std::uint64_t unconfirmed_count() {
    std::uint64_t sum = 0;
    for (const NodeIndex node : serving)
      for (const std::uint64_t each : engine(node).counts().confirmation.unconfirmed) sum += each;
    return sum;
  }
  /// The callers that have got more than the limit, or less although they have asked for it.
  std::size_t inexact_count(Hits limit) const {
    return static_cast<std::size_t>(std::ranges::count_if(callers, [&](const auto& item) {
      return item.second.passed != std::min(limit, item.second.offered);
    }));
  }

 private:
  using Sent = std::array<std::uint64_t, purposes_count>;
  Sent sent_by_gone_{};

  void add_sent_by(NodeIndex node, Sent& sum) {
    const auto sent = engine(node).counts().sent;
    for (std::size_t i = 0; i < purposes_count; ++i) sum[i] += sent[i].packets;
  }
  static SimulationOptions options_for(std::string_view rule, const Setup& setup) {
    SimulationOptions options = written_options(setup.seed, setup.nodes + setup.spare_nodes,
                                                fmt::format("{{name: k, match: {{k: '*'}}, {}}}", rule));
    options.link.delay = microseconds(250);
    options.engine.counters_max = 30'000;
    options.engine.components_max = 120'000;
    options.adopts_unknown_counters = true;
    return options;
  }

  void ask(const Planned& planned) {
    ++callers[planned.caller].offered;
    ++by_node[planned.node].offered;
    send(planned.node, {{.key = "k", .value = planned.caller}}, {},
         [this, planned, began = now()](const CountedDecision& decision) {
           longest_wait = std::max(longest_wait, now() - began);
           if (!decision.allowed) {
             ++denials[decision.tightest->denial];
             return;
           }
           ++callers[planned.caller].passed;
           ++by_node[planned.node].passed;
           if (!decision.lease.empty()) plan_report(planned, std::string(decision.lease));
         });
  }
  void plan_report(const Planned& planned, std::string lease) {
    at(now() + planned.lasts, [this, planned, lease = std::move(lease)] {
      offer(planned.node, {.lease = lease, .is_report = true, .status = planned.status},
            [](const CountedDecision&) {});
    });
  }
};

}  // namespace starling::sim
