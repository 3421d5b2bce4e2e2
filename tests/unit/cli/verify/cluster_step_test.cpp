#include "cli/verify/cluster_step.hpp"

#include <doctest/doctest.h>

namespace starling::cli {
namespace {

struct VerifiedPair {
  Json status = {{"ready", true}, {"cluster_size", 2}, {"cluster_known", 2}};
  Json peer = {{"name", "n2"}, {"state", "alive"}};

  std::string verdict() const {
    const VerifyStep step = check_cluster(status, Json::array({Json{{"self", true}}, peer}), false);
    return std::string(step.result) + " " + step.code;
  }
};

TEST_SUITE("cli.cluster_step") {
  TEST_CASE_FIXTURE(VerifiedPair, "a silent node leaves the cluster unproved, unless it has left") {
    CHECK(verdict() == "ok ");
    peer["state"] = "dead";
    CHECK(verdict() == "unknown cluster_unproved");
    peer["state"] = "left";
    CHECK(verdict() == "ok ");
    peer.update({{"state", "alive"}, {"sync_port", "silent"}});
    CHECK(verdict() == "unknown cluster_unproved");
  }

  TEST_CASE_FIXTURE(VerifiedPair, "another node's advice fails the step only if limits depend on it") {
    peer["to_do"].push_back("key_unused");
    CHECK(verdict() == "ok ");
    peer["to_do"].push_back("table_full");
    CHECK(verdict() == "failed other_node");
  }

  TEST_CASE_FIXTURE(VerifiedPair, "a node that has not joined proves nothing") {
    status["ready"] = false;
    CHECK(verdict() == "unknown cluster_unproved");
  }

  TEST_CASE_FIXTURE(VerifiedPair, "a wrong clock and a harmful rule are notes") {
    status["advice_items"][0] = {{"code", "clock_skew"}};
    CHECK(verdict() == "note clock_skew");
    status["advice_items"][0] = {{"code", "denials_jumped"}, {"level", "harm"}};
    CHECK(verdict() == "note denials_jumped");
  }
}

}  // namespace
}  // namespace starling::cli
