#include "gossip/catch_up.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <vector>

namespace starling {

TEST_SUITE("gossip.catch_up") {
  TEST_CASE(
      "a joining node notices a lost slice of a peer's holdings, and a ready one does not hurry for it") {
    Random random(1);
    const Membership membership({.self = OriginId{1}}, random);
    const OriginTable origins(OriginId{1});
    CatchUp catch_up(membership, origins);
    wire::Heartbeat first_slice;
    first_slice.sender = OriginId{2};
    first_slice.lists_holdings = true;
    first_slice.holdings = {{.origin = OriginId{3}, .watermark = Version{5}}};
    first_slice.holdings_count = 2;

    CHECK_FALSE(catch_up.has_missed_holdings(first_slice.sender));
    catch_up.on_heartbeat(first_slice, true, {});
    CHECK_FALSE(catch_up.has_missed_holdings(first_slice.sender));
    catch_up.on_heartbeat(first_slice, false, {});
    CHECK(catch_up.has_missed_holdings(first_slice.sender));

    catch_up.on_ready({});
    CHECK_FALSE(catch_up.has_missed_holdings(first_slice.sender));
  }

  TEST_CASE("a target that no peer lists any more falls to the highest version that one still lists") {
    constexpr OriginId dead{99};
    for (std::uint64_t seed = 1; seed <= 100; ++seed) {
      CAPTURE(seed);
      Random random(seed);
      const Membership membership({.self = OriginId{1}}, random);
      OriginTable origins(OriginId{1});
      REQUIRE(origins.intern(dead).has_value());
      CatchUp catch_up(membership, origins);

      std::vector<Version> listed(1 + random.below(4), Version{100});
      for (int change = 0; change < 6; ++change) {
        for (int round = 0; round < 20; ++round)
          for (std::size_t peer = 0; peer < listed.size(); ++peer) {
            wire::Heartbeat heartbeat;
            heartbeat.sender = OriginId{2 + peer};
            heartbeat.lists_holdings = true;
            heartbeat.holdings = {{.origin = dead, .watermark = listed[peer]}};
            heartbeat.holdings_count = 1;
            catch_up.on_heartbeat(heartbeat, false, {});
          }
        CHECK(catch_up.target_of(dead) == std::ranges::max(listed));

        Version& lowered = listed[random.below(listed.size())];
        lowered = Version{random.below(lowered.value + 1)};
      }
    }
  }
}

}  // namespace starling
