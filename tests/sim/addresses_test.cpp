/// Nodes with an IPv4 and an IPv6 address, of which one stops working.
#include "chaos/broken_address.hpp"
#include "edge_cluster.hpp"

namespace starling::sim {

TEST_SUITE("sim.addresses") {
  TEST_CASE("a node that restarts beside its broken address is no missing member") {
    for (const Family family : {Family::ipv4, Family::ipv6}) {
      SimulationOptions options = edge_options(1, 3, 5, WhenIsolated::deny);
      options.is_dual_stack = true;
      EdgeCluster cluster(options);
      settle(cluster);
      cluster.pass(seconds(10));
      for (NodeIndex node = 0; node < 3; ++node) break_address(cluster, node, family);
      cluster.pass(seconds(15));

      cluster.kill(2);
      cluster.pass(seconds(5));
      CHECK(cluster.request(0, "alice") == false);

      cluster.start(2);
      cluster.pass(seconds(15));
      for (NodeIndex node = 0; node < 3; ++node) {
        CHECK(cluster.engine(node).counts().known_count == 3);
        cluster.request(node, "bob");
        cluster.pass(seconds(1));
      }
      CHECK(viewed(cluster, 0, "bob") == 3);
    }
  }
}

}  // namespace starling::sim
