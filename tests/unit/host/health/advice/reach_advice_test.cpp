#include "health/advice/reach_advice.hpp"

#include <doctest/doctest.h>

#include "advised.hpp"

namespace starling {
namespace {

NodeStatus behind_one_address() {
  NodeStatus status{.state = EngineState::ready};
  status.neighborhood = {.host = "peers",
                         .addresses = {Endpoint{Address::v4(10, 0, 0, 2), 4291}},
                         .is_one_foreign_address = true};
  return status;
}

TEST_SUITE("health.reach_advice") {
  TEST_CASE("a node with a key is to accept plain packets only if most nodes send them") {
    NodeStatus status;
    const auto add_plain_sender = [&](const Address& address) {
      status.peers.push_back({.heartbeat = {address, 4291}, .state = "candidate"});
      status.refused.push_back({.from = address, .reason = ErrorCode::not_sealed});
    };
    add_plain_sender(Address::v4(10, 0, 0, 2));
    CHECK(advice_says(status, "give all nodes the same key file"));
    add_plain_sender(Address::v4(10, 0, 0, 3));
    CHECK(advised(status) == "to_do not_sealed");
    CHECK(advice_says(status, "Write `plain` above the key"));
  }

  TEST_CASE("a peer that does not hear this node may lack its key, but only during a change of keys") {
    NodeStatus status;
    status.neighborhood.host = "peers";
    status.peers = {{.state = "candidate", .heard = true}};
    status.counts.keys = {.ids = {wire::KeyId{1}}, .plain = wire::PlainPackets::refused};
    CHECK(advised(status) == "to_do one_way");
    CHECK_FALSE(advice_says(status, "key file is missing there"));
    status.counts.keys.ids.push_back(wire::KeyId{2});
    CHECK(advice_says(status, "key file is missing there"));
  }

  TEST_CASE("the only address in DNS may be virtual if it never answers or its peer is dead") {
    NodeStatus status = behind_one_address();
    status.peers = {{.state = "alive"}};
    CHECK(advised(status).empty());
    status.peers = {{.state = "candidate", .expected = false}};
    CHECK(advised(status).empty());
    status.peers = {{.state = "candidate"}};
    CHECK(advised(status) == "to_do never_answered, check not_headless");
    status.peers = {{.state = "dead"}};
    CHECK(advised(status) == "to_do peers_dead, check not_headless");
    status.peers[0].is_listed = false;
    CHECK(advised(status) == "to_do peers_dead");
    status.peers[0].state = "left";
    CHECK(advised(status).empty());
  }

  TEST_CASE("the only address in DNS may be virtual if records do not arrive, unless keys explain that") {
    NodeStatus status = behind_one_address();
    status.state = EngineState::joining;
    status.held_by = RecordHolder{.obstacle = JoinObstacle::lost_packets};
    CHECK(advised(status) == "to_do join_needs_records, check not_headless");
    status.held_by = RecordHolder{.obstacle = JoinObstacle::other_keys};
    CHECK(advised(status) == "to_do join_needs_keys");
  }
}

}  // namespace
}  // namespace starling
