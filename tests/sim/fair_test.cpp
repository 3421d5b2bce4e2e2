// Tenants share one bucket by `shrinks_with`, and are judged by their weighted max-min shares.
#include <doctest/doctest.h>

#include <cmath>
#include <list>

#include "edge_cluster.hpp"

namespace starling::sim {
namespace {

/// Tenants that behave alike.
struct TenantGroup {
  std::string name;  // "gold" has three times the limit, and "quiet" must not be denied
  int count = 1;
  double load = 0;  // what each asks for, as a multiple of the capacity

  double weight() const { return name == "gold" ? 3 : 1; }
};

struct SharedScene {
  std::string name;
  std::vector<TenantGroup> groups;
  Hits rate = 200;  // a second
  std::uint32_t window_s = 2;
  Hits call_cost = 0;  // above 0: the mean of the tokens that a call reports after about 5 s

  std::string rules() const {
    return fmt::format(
        "{{name: capacity, match: {{}}, limits: [{{{0}: {1}, per: 1s, burst: {2}}}]{5}}}, "
        "{{name: tenants, match: {{tenant: '*'}}, limits: [{{{0}: {2}, per: {3}s}}]{5}, "
        "algorithm: sliding_window, shrinks_with: capacity, "
        "overrides: [{{match: {{plan: gold}}, limits: [{{{0}: {4}, per: {3}s}}]}}]}}",
        call_cost > 0 ? "tokens" : "requests", rate, rate * window_s, window_s, 3 * rate * window_s,
        call_cost > 0 ? fmt::format(", expected_cost: {}", call_cost) : "");
  }
};

SharedScene unequal_scene() {
  return {"unequal", {{"noisy", 1, 5}, {"busy", 1, 0.6}, {"middle", 1, 0.2}, {"quiet", 5, 0.02}}};
}

/// All three are parts of 1.
struct Fairness {
  double used = 0;  // of what ideal shares would use
  double quiet_denied = 0;
  double worst_share = 1;  // what the worst served group gets of its ideal share
};

/// Each tenant sends at random times to random nodes, whatever the answers are.
class SharingTenants {
 public:
  SharingTenants(SharedScene scene, std::uint64_t seed, std::size_t nodes)
      : scene_(std::move(scene)), cluster_(written_options(seed, nodes, scene_.rules())) {
    settle(cluster_);
    judged_at_ = cluster_.now();
    for (const TenantGroup& group : scene_.groups)
      for (int i = 0; i < group.count; ++i)
        plan_next(tenants_.emplace_back(Tenant{.group = &group, .name = group.name + std::to_string(i)}));
  }

  EdgeCluster& cluster() { return cluster_; }

  /// Lets so many windows pass, and judges the whole time since the last call.
  Fairness run(std::uint32_t windows) {
    cluster_.pass(seconds(windows * scene_.window_s));
    REQUIRE(cluster_.failure() == "");
    const std::chrono::duration<double> time = cluster_.now() - std::exchange(judged_at_, cluster_.now());
    const Fairness found = judge(static_cast<double>(scene_.rate) * time.count());
    for (Tenant& tenant : tenants_) tenant.asked = tenant.got = 0;
    quiet_asked_ = quiet_denied_ = 0;
    return found;
  }

 private:
  struct Tenant {
    const TenantGroup* group = nullptr;
    std::string name;
    double asked = 0;
    double got = 0;
  };

  /// Exponentially distributed, with a mean of 1.
  double draw() { return -std::log(static_cast<double>(1 + cluster_.random().below(1'000'000)) / 1e6); }
  Instant after(double time_s) {
    return cluster_.now() + std::chrono::duration_cast<Duration>(std::chrono::duration<double>(time_s));
  }
  NodeIndex ready_node() {
    for (;;) {
      const NodeIndex node = cluster_.random().below(cluster_.nodes_count());
      if (cluster_.is_up(node) && cluster_.engine(node).state() == EngineState::ready) return node;
    }
  }

  void plan_next(Tenant& tenant) {
    const double per_s = tenant.group->load * static_cast<double>(scene_.rate) /
                         static_cast<double>(std::max<Hits>(scene_.call_cost, 1));
    cluster_.at(after(draw() / per_s), [this, &tenant] {
      ask(tenant);
      plan_next(tenant);
    });
  }

  void ask(Tenant& tenant) {
    const double size = draw();
    const double cost = 1 + std::floor(static_cast<double>(scene_.call_cost) * size);
    const auto on_answer = [this, &tenant, size, cost](const CountedDecision& decision) {
      tenant.asked += cost;
      tenant.got += decision.allowed ? cost : 0;
      if (tenant.group->name == "quiet") {
        ++quiet_asked_;
        quiet_denied_ += decision.allowed ? 0 : 1;
      }
      if (decision.lease.empty()) return;
      cluster_.at(after(5 * size), [this, cost, lease = std::string(decision.lease)] {
        const CallCost told{.hits = static_cast<Hits>(cost)};
        cluster_.offer(ready_node(), {.lease = lease, .costs = std::span(&told, 1), .is_report = true},
                       [](const CountedDecision&) {});
      });
    };
    cluster_.send(ready_node(),
                  {{.key = "plan", .value = tenant.group->name}, {.key = "tenant", .value = tenant.name}}, {},
                  on_answer);
  }

  /// Who asks for least is served first, and the others divide what is left by their weights.
  Fairness judge(double capacity) {
    tenants_.sort([](const Tenant& a, const Tenant& b) {
      return a.asked / a.group->weight() < b.asked / b.group->weight();
    });
    double weights = 0;
    for (const Tenant& tenant : tenants_) weights += tenant.group->weight();
    struct Served {
      double got = 0;
      double ideal = 0;
    } all;
    std::map<std::string, Served> groups;
    for (const Tenant& tenant : tenants_) {
      const double ideal = std::min(tenant.asked, (capacity - all.ideal) * tenant.group->weight() / weights);
      weights -= tenant.group->weight();
      for (Served* sum : {&all, &groups[tenant.group->name]})
        *sum = {sum->got + tenant.got, sum->ideal + ideal};
    }
    Fairness found{.used = all.got / all.ideal, .quiet_denied = quiet_denied_ / quiet_asked_};
    for (const auto& [name, served] : groups)
      found.worst_share = std::min(found.worst_share, served.got / served.ideal);
    return found;
  }

  SharedScene scene_;
  EdgeCluster cluster_;
  std::list<Tenant> tenants_;
  Instant judged_at_;
  double quiet_asked_ = 0;
  double quiet_denied_ = 0;
};

void check_fair(const std::string& scene, const Fairness& found) {
  MESSAGE(fmt::format("{}: {:.1f} % used, {:.1f} % of quiet requests denied, worst share {:.1f} %", scene,
                      100 * found.used, 100 * found.quiet_denied, 100 * found.worst_share));
  CHECK(found.used >= 0.97);
  CHECK(found.used <= 1.05);
  CHECK(found.quiet_denied <= 0.01);
  CHECK(found.worst_share >= 0.87);
}

void on_fair_seeds(const SharedScene& scene, const std::function<void(SharingTenants&)>& test) {
  const auto [first, last] = chosen_seeds(1);
  for (std::uint64_t seed = first; seed <= last; ++seed) {
    for (const std::size_t nodes : {3, 30}) {
      INFO(fmt::format("seed {}, {} nodes", seed, nodes));
      SharingTenants tenants(scene, seed, nodes);
      test(tenants);
    }
  }
}

TEST_SUITE("sim.fair") {
  TEST_CASE("under overload the capacity is used, quiet tenants pass, and each group gets its share") {
    const TenantGroup noisy{"noisy", 1, 5};
    const TenantGroup quiet{"quiet", 5, 0.02};
    const std::vector<SharedScene> scenes{{"one noisy", {noisy, quiet}},
                                          {"30 noisy", {{"noisy", 30, 0.15}, {"quiet", 20, 0.005}}},
                                          unequal_scene(),
                                          {"weights", {noisy, {"gold", 1, 1}, quiet}},
                                          {.name = "tokens",
                                           .groups = unequal_scene().groups,
                                           .rate = 20'000,
                                           .window_s = 60,
                                           .call_cost = 2000}};
    for (const SharedScene& scene : scenes)
      on_fair_seeds(scene, [&](SharingTenants& tenants) {
        tenants.run(4);  // a full bucket would add to the capacity
        check_fair(scene.name, tenants.run(scene.call_cost > 0 ? 8 : 15));
      });
  }

  TEST_CASE("shares are steady, because peers learn in time that a tenant has used its own") {
    SharingTenants tenants(unequal_scene(), 1, 10);
    tenants.run(4);
    for (int i = 0; i < 10; ++i) CHECK(tenants.run(5).worst_share >= 0.95);
  }

  TEST_CASE("without overload nothing is denied") {
    on_fair_seeds({"no overload", {{"large", 1, 0.75}, {"quiet", 5, 0.03}}},
                  [](SharingTenants& tenants) { CHECK(tenants.run(15).used == 1); });
  }

  TEST_CASE("two windows after a crash or a rolling restart, the shares are fair again") {
    on_fair_seeds(unequal_scene(), [](SharingTenants& tenants) {
      EdgeCluster& cluster = tenants.cluster();
      tenants.run(4);
      cluster.kill(0);
      CHECK(tenants.run(2).quiet_denied <= 0.01);
      check_fair("after a crash", tenants.run(5));
      for (const NodeIndex node : cluster.all()) {
        if (cluster.is_up(node)) cluster.stop(node);
        cluster.start(node);
        REQUIRE(cluster.reaches(node, EngineState::ready));
      }
      CHECK(tenants.run(2).quiet_denied <= 0.01);
      check_fair("after a rolling restart", tenants.run(5));
    });
  }
}

}  // namespace
}  // namespace starling::sim
