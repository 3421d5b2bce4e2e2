#include "cli/verify/side_costs.hpp"

#include <doctest/doctest.h>

namespace starling::cli {
namespace {

/// The answers of `/v1/sums`, with one caller in each group.
struct SummingNode {
  std::map<std::string, int> limits{{"all", 1001}, {"login", 5}, {"search", 101}, {"upload", 501}};
  std::map<std::pair<std::string, int>, int> hits;  // by rule and caller
  SideCosts costs{[this](const std::string&) { return sums(); }};

  Json sums() const {
    Json windows = Json::array();
    for (const auto& [name, count] : hits)
      windows.push_back(
          {{"rule", name.first},
           {"limit", limits.at(name.first)},
           {"window_s", 60},
           {"groups", Json::array({{{"group", name.second}, {"hits", count}, {"most_used", count}}})}});
    return {{"next", 0}, {"windows", windows}};
  }
};

TEST_SUITE("cli.side_costs") {
  TEST_CASE("a node that tells no sums leaves no room") {
    SideCosts costs([](const std::string&) { return std::unexpected<std::string>("404"); });
    costs.begin({});
    CHECK(costs.room(SideCosts::For::few).requests_count == 0);
    CHECK_FALSE(costs.room(SideCosts::For::flood).is_for_traffic);
  }

  TEST_CASE_FIXTURE(SummingNode, "another caller at its limit prevents the flood, but not a few requests") {
    costs.begin({});
    for (const int count : {0, 1}) {
      hits[{"search", 1}] += 60;
      costs.after(count);
    }
    CHECK(costs.room(SideCosts::For::few).requests_count == 50);
    CHECK(costs.room(SideCosts::For::flood).requests_count == 0);
  }

  TEST_CASE_FIXTURE(SummingNode, "the limit with the least room bounds a flood") {
    costs.begin({});
    for (const int count : {1, 20}) {
      for (const char* rule : {"all", "search", "upload"}) hits[{rule, 0}] += count;
      costs.after(count);
    }
    const SideCosts::Room room = costs.room(SideCosts::For::flood);
    CHECK(room.requests_count == 40);
    CHECK(room.reason == "Rule search counts 1 for each blocked request");
    CHECK_FALSE(room.is_for_traffic);
  }

  TEST_CASE_FIXTURE(SummingNode, "logins of two customers are no cost of two requests") {
    costs.begin({});
    ++hits[{"login", 1}];
    costs.after(1);
    CHECK(costs.room(SideCosts::For::few).requests_count == 2);
    ++hits[{"login", 2}];
    costs.after(1);
    CHECK(costs.room(SideCosts::For::few).requests_count == INT64_MAX);
  }

  TEST_CASE_FIXTURE(SummingNode, "a count that grows with each single request is a cost") {
    costs.begin({});
    for (int request = 0; request < 2; ++request) {
      ++hits[{"login", 1}];
      costs.after(1);
    }
    CHECK(costs.room(SideCosts::For::few).requests_count == 1);
  }
}

}  // namespace
}  // namespace starling::cli
