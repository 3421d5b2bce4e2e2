#include "health/watches/refused_senders.hpp"

#include <doctest/doctest.h>

namespace starling {
namespace {

TEST_SUITE("health.refused_senders") {
  TEST_CASE("a sender is forgotten by its own good heartbeat, not by that of its neighbor on the machine") {
    RefusedSenders senders;
    const Address from = Address::v4(10, 0, 0, 7);
    senders.on_refused({ErrorCode::malformed, 0}, {from, 4291}, Port::heartbeat, {});
    CHECK(senders.list().empty());
    senders.on_refused({ErrorCode::unknown_key, 7}, {from, 4291}, Port::heartbeat, {});
    senders.on_heartbeat({from, 5291});
    CHECK(senders.list().at(0).detail == 7);
    senders.on_heartbeat({from, 4291});
    CHECK(senders.list().empty());
  }

  TEST_CASE("senders are bounded, and forgotten when they are silent") {
    RefusedSenders senders;
    for (int i = 0; i < 2000; ++i)
      senders.on_refused(
          {ErrorCode::sealed, 0},
          {Address::v4(10, 0, static_cast<std::uint8_t>(i >> 8), static_cast<std::uint8_t>(i)), 4290},
          Port::sync, {});
    senders.tend(Instant{} + RefusedSenders::silent_after / 2);
    CHECK(senders.list().size() == RefusedSenders::senders_max);
    senders.tend(Instant{} + RefusedSenders::silent_after);
    CHECK(senders.list().empty());
  }
}

}  // namespace
}  // namespace starling
