#include "health/advice/setup_advice.hpp"

#include <doctest/doctest.h>

#include "advised.hpp"
#include "health/advice/caller_naming.hpp"
#include "health/watches/unlisted_peers.hpp"

namespace starling {
namespace {

std::string setup_codes(const NodeStatus& status) {
  AdviceList list;
  advise_on_setup(status, list);
  std::string codes;
  for (const Advice& item : std::move(list).sorted()) codes += item.code;
  return codes;
}

std::string naming_with(std::string_view attributes) {
  Settings settings;
  settings.attributes = AttributeMap::parse(attributes).value_or(AttributeMap{});
  return naming_of(settings);
}

}  // namespace

TEST_SUITE("health.setup_advice") {
  TEST_CASE("attributes differ by their sources, not by their spelling") {
    const std::string ours = naming_with("user=X-User|@client_ip,team=X-Team");
    CHECK(naming_difference(ours, naming_with("team=x-team,user=X-User|@client_ip")) == "");
    CHECK(naming_difference(ours, naming_with("user=@client_ip|X-User,team=X-Team")) == "other --attributes");
    CHECK(naming_difference(ours, "") == "");
    CHECK(naming_difference(ours, "later=1,,trusted-hops=2") == "--trusted-hops 2 (here: 0)");
  }

  TEST_CASE("a peer is named when DNS has not listed it for two minutes on end, and lists this node") {
    NodeStatus status;
    status.counts.lists_self = true;
    PeerView& peer = status.peers.emplace_back();
    peer.origin = OriginId{7};
    peer.state = "alive";
    UnlistedPeers unlisted;
    Instant now{};
    const auto codes_after = [&](int seconds_count, bool is_listed) {
      peer.is_listed = is_listed;
      unlisted.look(status.peers, now);
      now += std::chrono::seconds(seconds_count);
      status.unlisted = unlisted.lasting(now);
      return setup_codes(status);
    };
    CHECK(codes_after(119, false) == "");
    CHECK(codes_after(5, true) == "");
    CHECK(codes_after(119, false) == "");
    CHECK(codes_after(1, false) == "peers_unlisted");
    status.counts.lists_self = false;
    CHECK(codes_after(1, false) == "");
  }

  TEST_CASE("an unlimited override of one caller is named after a day, unless it expires") {
    const WallTime wall{std::chrono::milliseconds(1'800'000'000'000)};
    OverrideTable table({.self = OriginId{1}}, KeyedHash("starling"));
    OverrideEntry entry;
    entry.what.rule = "plan";
    entry.what.unlimited = true;
    entry.what.match.emplace_back().key = "user";
    entry.what.match.back().text = "alice";
    REQUIRE(table.set(entry, wall));
    CHECK(lifted_rules(table, wall + std::chrono::hours(23)).empty());
    CHECK(lifted_rules(table, wall + std::chrono::hours(25)).size() == 1);
    entry.expires_at = wall + std::chrono::hours(48);
    REQUIRE(table.set(entry, wall));
    CHECK(lifted_rules(table, wall + std::chrono::hours(25)).empty());
  }

  TEST_CASE("an unlimited override is unfinished for some callers, and to do for all") {
    NodeStatus status;
    status.lifted = {{.rule = "plan"}};
    CHECK(advised(status) == "unfinished unlimited_override");
    status.lifted.push_back({.rule = "login", .is_for_all = true});
    CHECK(advised(status) == "to_do unlimited_override");
  }
}

}  // namespace starling
