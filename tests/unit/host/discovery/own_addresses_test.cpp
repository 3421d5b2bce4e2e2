#include "discovery/own_addresses.hpp"

#include <doctest/doctest.h>

#include <fstream>

namespace starling {
namespace {

Endpoint at(std::string_view address, std::uint16_t port = 4291) {
  return Endpoint{*Address::parse(address), port};
}

bool kernel_binds_anything() {
  std::ifstream file("/proc/sys/net/ipv4/ip_nonlocal_bind");
  int value = 0;
  return file >> value && value != 0;
}

}  // namespace

TEST_SUITE("discovery.own_addresses") {
  TEST_CASE("of the listed ones those that this machine has, at the port that this node listens at") {
    if (kernel_binds_anything()) return;  // nothing can be told here
    const std::vector<Endpoint> listed{at("127.0.1.1"), at("127.0.0.1", 5291), at("192.0.2.7"),
                                       at("2001:db8::7")};
    CHECK(own_addresses(listed, at("::")) == std::vector<Endpoint>{at("127.0.1.1")});
    CHECK(own_addresses(listed, at("10.0.0.1")) == std::vector<Endpoint>{at("127.0.1.1")});
    CHECK(own_addresses({}, at("::")).empty());
  }

  TEST_CASE("several nodes on loopback addresses of one machine are nodes of their own") {
    const std::vector<Endpoint> listed{at("127.0.0.1"), at("127.0.0.2")};
    CHECK(own_addresses(listed, at("127.0.0.2")).empty());
    CHECK(own_addresses(listed, at("::1")).empty());
  }

  TEST_CASE("of a long list only the first are looked at") {
    if (kernel_binds_anything()) return;
    const std::vector<Endpoint> listed(own_addresses_looked_at_max + 10, at("127.0.0.1"));
    CHECK(own_addresses(listed, at("::")).size() == own_addresses_looked_at_max);
  }
}

}  // namespace starling
