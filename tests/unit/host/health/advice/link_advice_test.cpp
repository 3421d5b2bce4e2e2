#include "health/advice/link_advice.hpp"

#include <doctest/doctest.h>

#include "advised.hpp"

namespace starling {
namespace {

NodeStatus with_certificate_for(std::chrono::seconds life) {
  constexpr std::int64_t now_s = 1'800'000'000;
  NodeStatus status;
  status.wall = WallTime(std::chrono::seconds(now_s));
  status.tls = {.file = "tls.crt", .valid_from_s = now_s, .valid_until_s = now_s + life.count()};
  return status;
}

TEST_SUITE("health.link_advice") {
  TEST_CASE("a certificate is to renew in the last tenth of its life, but at most 14 days ahead") {
    for (const auto& [life_days, warning_days] : {std::pair(10, 1), std::pair(365, 14)}) {
      NodeStatus status = with_certificate_for(std::chrono::days(life_days));
      status.wall += std::chrono::days(life_days - warning_days);
      CHECK(advised(status) == "to_do certificate_expires");
      status.wall -= std::chrono::seconds(1);
      CHECK(advised(status).empty());
    }
  }

  TEST_CASE("failed handshakes are not listed beside an expired certificate, which explains them") {
    NodeStatus status = with_certificate_for(std::chrono::seconds(100));
    status[Incident::tls_failed].recent = 1;
    CHECK(advised(status) == "to_do tls_failed");
    status.wall += std::chrono::seconds(99);
    CHECK(advised(status) == "to_do certificate_expires, to_do tls_failed");
    status.wall += std::chrono::seconds(1);
    CHECK(advised(status) == "to_do certificate_expires");
  }

  TEST_CASE("a refused renewal is listed instead of the expiry") {
    NodeStatus status = with_certificate_for(std::chrono::seconds(0));
    CHECK(advised(status) == "to_do certificate_expires");
    status.tls.reload_error = "expected a key";
    CHECK(advised(status) == "to_do certificate_refused");
  }

  TEST_CASE("of the reasons why an xDS server gives no rules, only the first is listed") {
    NodeStatus status;
    status.xds.server = "control:18001";
    CHECK(advised(status).empty());
    status.xds.is_connected = true;
    CHECK(advised(status) == "to_do xds_silent");
    status.xds.from = "server";
    CHECK(advised(status).empty());
    status.xds.is_empty = true;
    CHECK(advised(status) == "to_do xds_empty");
    status.xds.refusal = "expected a unit";
    CHECK(advised(status) == "to_do xds_refused");
    status.xds.error = "Connection refused";
    CHECK(advised(status) == "to_do xds_unreachable");
  }

  TEST_CASE("rules by xDS that are incomplete or not saved are things to do") {
    NodeStatus status;
    status.xds = {.server = "control:18001", .from = "server"};
    CHECK(advised(status).empty());
    status.xds.save_error = "Permission denied";
    CHECK(advised(status) == "to_do xds_not_saved");
    status.xds.loss = "an unknown unit";
    CHECK(advised(status) == "to_do xds_incomplete, to_do xds_not_saved");
  }
}

}  // namespace
}  // namespace starling
