/// Sends requests to a simulated cluster with strict limits, and compares each answer with what has passed on
/// all nodes.
#pragma once

#include <fmt/format.h>

#include <map>
#include <string>

#include "sim/simulation.hpp"

namespace starling::sim {

class StrictJudge {
 public:
  struct Promise {
    Hits groups_count = 1;  ///< so many times the limit may pass
    bool denies_only_at_limit = true;
    bool slides = false;
    bool has_alternatives = false;  ///< all rules have `quota_mode`
  };
  StrictJudge(Simulation& simulation, Promise promise) : simulation_(simulation), promise_(promise) {}

  /// Does nothing if a load balancer would not choose the node.
  void ask(NodeIndex node, std::string_view principal, Hits hits = 1) {
    if (!is_chosen(node)) return;
    const Entry entry{.key = "principal", .value = principal};
    const Descriptor descriptor{.entries = std::span(&entry, 1)};
    ++unanswered_[node];
    simulation_.offer(node, {.descriptors = std::span(&descriptor, 1), .hits = hits},
                      [this, node, asked_at = simulation_.wall(node)](const CountedDecision& decision) {
                        judge(node, asked_at, decision);
                      });
  }

  /// Reports a cost under fixed windows. It must count at once, whatever the peers would answer.
  void report(NodeIndex node, std::string_view principal, Hits cost) {
    if (!is_chosen(node)) return;
    const Entry entry{.key = "principal", .value = principal};
    const Descriptor descriptor{.entries = std::span(&entry, 1), .hits = cost};
    const int unanswered_before = unanswered_[node]++;
    simulation_.offer(node, {.descriptors = std::span(&descriptor, 1)},
                      [this, node, cost](const CountedDecision& decision) {
                        --unanswered_[node];
                        for (const CounterId& id : decision.counters) reported_[id] += cost;
                      });
    if (unanswered_[node] != unanswered_before) fail(node, "a report waits");
  }

  /// Call before a node stops. Its calls end. If it is killed, all of its hits may be lost.
  void on_stop(NodeIndex node, bool is_killed) {
    const OriginId origin = simulation_.engine(node).origin();
    for (auto& [id, shares] : passed_)
      if (is_killed || id.window == Window{}) shares.erase(origin);
    gone_.push_back(origin);
    if (is_killed) unanswered_.erase(node);
  }

  /// The first broken promise; empty if there is none. Call when no request can wait any more.
  std::string failure() const {
    for (const auto& [node, count] : unanswered_)
      if (count > 0 && failure_.empty()) return fmt::format("node {} owes {} answers", node, count);
    return failure_.empty() ? simulation_.failure() : failure_;
  }
  Hits passed_count() const { return passed_count_; }

 private:
  bool is_chosen(NodeIndex node) {
    return simulation_.is_up(node) && !simulation_.is_paused(node) &&
           simulation_.engine(node).state() == EngineState::ready;
  }

  Hits sum(const CounterId& id) {
    Hits all = 0;
    for (const auto& [origin, hits] : passed_[id]) all += hits;
    return all;
  }

  Hits slid_into(const CounterId& id, WallTime wall) {
    if (!promise_.slides || id.window == Window{}) return 0;
    return sum(id.previous()) * id.window.remaining_ms(wall) / id.window.length_ms();
  }

  /// What was used at `asked_at`, and has passed since.
  Hits used_since(const CounterId& id, WallTime asked_at) {
    if (!promise_.slides || id.window == Window{}) return sum(id) + reported_[id];
    const CounterId then{.key = id.key, .window = Window::at(asked_at, id.window.length_s)};
    const Hits rounded_up = sum(then.previous()) > 0 || then != id ? 1 : 0;
    return slid_into(then, asked_at) + rounded_up + sum(then) + (then == id ? 0 : sum(id));
  }

  void judge(NodeIndex node, WallTime asked_at, const CountedDecision& decision) {
    --unanswered_[node];
    std::size_t spent_count = 0;
    std::size_t exceeded_count = 0;
    std::string excess;
    for (std::size_t i = 0; i < decision.limits.size(); ++i) {
      const LimitStatus& status = decision.limits[i];
      const bool is_call = status.kind() == LimitKind::at_once;
      const CounterId id{.key = decision.counters[i].key,
                         .window = is_call ? Window{} : decision.counters[i].window};
      const Hits used = sum(id) + slid_into(id, simulation_.wall(node)) + status.hits;
      // The end of a call takes time to get known.
      if (used_since(id, asked_at) + status.hits > status.limit ||
          (is_call && status.denial == Denial::limit))
        ++spent_count;
      if (!decision.allowed) continue;
      const Hits rounded_off =
          promise_.slides ? promise_.groups_count - 1 : 0;  // each group rounds its own part
      if (used > status.limit * promise_.groups_count + rounded_off) {
        ++exceeded_count;
        excess = fmt::format("{} of {} have passed", used, status.limit);
      }
      const OriginId origin = simulation_.engine(node).origin();
      if (is_call && std::ranges::count(gone_, origin) > 0) continue;
      passed_[id][origin] += status.hits;
      if (is_call) end_later(id, origin, std::string(decision.lease));
    }

    // One limit denies a request, but alternatives do so only together.
    const std::size_t denying_count = promise_.has_alternatives ? decision.limits.size() : 1;
    // In a split cluster, each side also fills an alternative with requests that pass by the other one.
    const bool has_bound = !promise_.has_alternatives || promise_.groups_count == 1;
    if (has_bound && exceeded_count >= denying_count) fail(node, excess);
    const bool may_deny = !promise_.denies_only_at_limit || spent_count >= denying_count;
    if (decision.allowed)
      ++passed_count_;
    else if (!may_deny)
      fail(node, fmt::format("denied below the limit after {} ms, for the reason {}",
                             (simulation_.wall(node) - asked_at).count(), name(decision.tightest->denial)));
  }

  void end_later(const CounterId& id, OriginId origin, const std::string& lease) {
    Random& random = simulation_.random();
    const NodeIndex node = random.below(simulation_.nodes_count());
    simulation_.at(simulation_.now() + random.jittered(std::chrono::milliseconds(150), 1.0), [=, this] {
      passed_[id][origin] = saturating_sub(passed_[id][origin], 1);
      simulation_.end_call(node, lease);
    });
  }

  void fail(NodeIndex node, const std::string& what) {
    if (failure_.empty())
      failure_ = fmt::format("node {} at {} us: {}", node,
                             (simulation_.now() - Simulation::start_of_time).count() / 1000, what);
  }

  Simulation& simulation_;
  Promise promise_;
  std::map<CounterId, std::map<OriginId, Hits>> passed_;  // calls: those that run, without a window
  std::map<CounterId, Hits> reported_;                    // they justify a denial, but are outside the proof
  std::map<NodeIndex, int> unanswered_;
  std::vector<OriginId> gone_;
  Hits passed_count_ = 0;
  std::string failure_;
};

}  // namespace starling::sim
