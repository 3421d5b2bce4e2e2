#include "rules/network.hpp"

#include <absl/hash/hash.h>
#include <doctest/doctest.h>

#include <string>

#include "base/random.hpp"

namespace starling {
namespace {

std::string network_text(std::string_view text) {
  const auto network = Network::parse(text);
  return network ? network->to_string() : "none";
}

bool contains(std::string_view network, std::string_view value) {
  const auto read = Network::parse_value(value);
  return read && Network::parse(network).value().contains(*read);
}

TEST_SUITE("rules.network") {
  TEST_CASE("an address, a slash and a prefix length; what is beyond the prefix does not matter") {
    CHECK(network_text("10.0.0.0/8") == "10.0.0.0/8");
    CHECK(network_text("10.1.2.3/8") == "10.0.0.0/8");
    CHECK(network_text("10.1.2.3/32") == "10.1.2.3/32");
    CHECK(network_text("0.0.0.0/0") == "0.0.0.0/0");
    CHECK(network_text("::/0") == "::/0");
    CHECK(network_text("2001:DB8:0::/32") == "2001:db8::/32");
    CHECK(network_text("2001:db8::ffff:1/64") == "2001:db8::/64");
    CHECK(network_text("2001:db8::8001/113") == "2001:db8::8000/113");
    CHECK(network_text("::ffff:10.0.0.0/104") == "10.0.0.0/8");
  }

  TEST_CASE("any other text is none") {
    for (const char* text : {"",
                             "/",
                             "/8",
                             "/login/8",
                             "a/8",
                             "10.0.0.0",
                             "10.0.0.0/",
                             "10.0.0/8",
                             "10.0.0.0/33",
                             "10.0.0.0/-1",
                             "10.0.0.0/+8",
                             "10.0.0.0/8 ",
                             "10.0.0.0/8/",
                             "::/129",
                             "::1",
                             "2001:db8/32",
                             "::/256",
                             "::/ 8",
                             "[::]/0",
                             "10.0.0.0/0x8",
                             "10.0.0.0/8a"}) {
      CAPTURE(text);
      CHECK(network_text(text) == "none");
    }
    CHECK(network_text(std::string(100'000, '1') + "/8") == "none");
    CHECK(network_text(std::string_view("10.0.0.0\0/8", 11)) == "none");
  }

  TEST_CASE("an address is in a network however it is spelt") {
    for (const char* inside : {"10.0.0.0", "10.255.255.255", "::ffff:10.1.2.3", "::FFFF:0a01:0203",
                               "10.0.0.0/8", "10.1.0.0/16", "10.1.2.3/32"}) {
      CAPTURE(inside);
      CHECK(contains("10.0.0.0/8", inside));
    }
    for (const char* outside : {"9.255.255.255", "11.0.0.0", "::10.0.0.1", "a00::", "0.0.0.0/0", "10.0.0.0/7",
                                "", "alice", "10.0.0", "/login"}) {
      CAPTURE(outside);
      CHECK_FALSE(contains("10.0.0.0/8", outside));
    }
    CHECK(contains("2001:db8::/32", "2001:DB8:ffff::1"));
    CHECK_FALSE(contains("2001:db8::/32", "2001:db9::1"));
    CHECK(contains("2001:db8::1/128", "2001:db8:0:0::1"));
    CHECK_FALSE(contains("2001:db8::1/128", "2001:db8::2"));
  }

  TEST_CASE("all of IPv6 holds no IPv4 address, but IPv4 that is written as IPv6") {
    CHECK(contains("::/0", "fd00::1"));
    CHECK_FALSE(contains("::/0", "10.0.0.1"));
    CHECK(contains("0.0.0.0/0", "10.0.0.1"));
    CHECK_FALSE(contains("0.0.0.0/0", "fd00::1"));
    CHECK(contains("::ffff:0:0/96", "10.0.0.1"));
  }

  TEST_CASE("bit by bit: two addresses share a network as long as they begin alike") {
    Random random(5);
    for (int round = 0; round < 2'000; ++round) {
      Address one;
      for (std::uint8_t& byte : one.bytes) byte = static_cast<std::uint8_t>(random.below(256));
      one.bytes[0] |= 0x20;  // no IPv4
      Address other = one;
      const std::size_t differs = random.below(Network::bits_max);
      other.bytes[differs / 8] ^= static_cast<std::uint8_t>(0x80 >> (differs % 8));
      other.bytes[0] |= 0x20;
      if (other == one) continue;
      const auto bits = static_cast<std::uint8_t>(random.below(Network::bits_max + 1));
      CAPTURE(one.to_string());
      CAPTURE(differs);
      CAPTURE(int{bits});
      const Network around = Network::of(one, bits);
      CHECK(around.contains(Network::of(other, Network::bits_max)) == (bits <= differs));
      CHECK((Network::of(other, bits) == around) == (bits <= differs));
      CHECK(Network::parse(around.to_string()) == around);
      CHECK(absl::HashOf(*Network::of(one, Network::bits_max).widened(bits)) == absl::HashOf(around));
    }
  }
}

}  // namespace
}  // namespace starling
