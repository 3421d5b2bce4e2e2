#include "check/client_address.hpp"

#include <doctest/doctest.h>

#include <random>
#include <string>
#include <vector>

#include "base/attribute_map.hpp"

using namespace starling;
using namespace starling::check;

namespace {

std::string address_in(std::string_view text) {
  const auto address = parse_forwarded_address(text);
  return address ? address->to_string() : "none";
}

/// The client address of a request with these X-Forwarded-For lines over a connection from 192.0.2.9.
std::string client(const std::vector<std::string>& lines, std::uint8_t hops,
                   Address peer = Address::v4(192, 0, 2, 9)) {
  std::vector<starling::http::Header> headers{{"Host", "x"}};
  for (const std::string& line : lines) headers.push_back({"X-Forwarded-For", line});
  ClientAddress address(hops);
  return std::string(address.of({.headers = headers, .from = {.address = peer, .port = 4711}}).address);
}

}  // namespace

TEST_SUITE("check.client_address") {
  TEST_CASE("addresses as proxies write them") {
    CHECK(address_in("10.0.0.1") == "10.0.0.1");
    CHECK(address_in("10.0.0.1:80") == "10.0.0.1");
    CHECK(address_in("10.0.0.1:65535") == "10.0.0.1");
    CHECK(address_in("fd00::1") == "fd00::1");
    CHECK(address_in("FD00:0:0:0:0:0:0:1") == "fd00::1");
    CHECK(address_in("[fd00::1]") == "fd00::1");
    CHECK(address_in("[fd00::1]:443") == "fd00::1");
    CHECK(address_in("::ffff:10.0.0.1") == "10.0.0.1");
    CHECK(address_in("[::FFFF:10.0.0.1]:1") == "10.0.0.1");
  }

  TEST_CASE("other texts are not accepted as addresses") {
    for (const char* junk : {"",
                             "unknown",
                             "_hidden",
                             "10.0.0",
                             "10.0.0.1.2",
                             "10.0.0.256",
                             "010.0.0.1",
                             "10.0.0.1:",
                             "10.0.0.1:x",
                             "10.0.0.1:123456",
                             "10.0.0.1 ",
                             "[10.0.0.1]",
                             "[fd00::1",
                             "fd00::1]",
                             "[fd00::1]x",
                             "[fd00::1]:",
                             "[fd00::1]:-1",
                             "[]",
                             "[",
                             "[]:80",
                             "fd00::1%eth0",
                             "[fe80::1%25eth0]:80",
                             ":",
                             ":80",
                             "::1::",
                             "example.com",
                             "example.com:80",
                             "\"[fd00::1]\"",
                             "1111:2222:3333:4444:5555:6666:7777:8888:9999"}) {
      CAPTURE(junk);
      CHECK(address_in(junk) == "none");
    }
    CHECK(address_in(std::string(100'000, '1')) == "none");
    CHECK(address_in(std::string_view("10.0.0.1\0", 9)) == "none");
  }

  TEST_CASE("without trusted hops the header is ignored") {
    CHECK(client({"10.0.0.1"}, 0) == "192.0.2.9");
    CHECK(client({}, 0) == "192.0.2.9");
  }

  TEST_CASE("requests with an ignored header are counted, but not if it is empty or trusted") {
    const std::vector<starling::http::Header> forwarded{{"x-forwarded-for", "10.0.0.1"}};
    const std::vector<starling::http::Header> empty{{"X-Forwarded-For", " , "}};
    const Endpoint peer{.address = Address::v4(192, 0, 2, 9), .port = 4711};
    ClientAddress direct(0);
    direct.of({.headers = forwarded, .from = peer});
    direct.of({.headers = empty, .from = peer});
    direct.of({.headers = {}, .from = peer});
    CHECK(direct.forwarded_ignored() == 1);
    direct.of({.headers = forwarded, .from = peer});
    CHECK(direct.forwarded_ignored() == 2);
    ClientAddress behind_a_proxy(1);
    behind_a_proxy.of({.headers = forwarded, .from = peer});
    CHECK(behind_a_proxy.forwarded_ignored() == 0);
  }

  TEST_CASE("N trusted hops: the Nth value from the right, whatever a client adds on the left") {
    CHECK(client({"10.0.0.1"}, 1) == "10.0.0.1");
    CHECK(client({"10.0.0.1, 10.0.0.2"}, 1) == "10.0.0.2");
    CHECK(client({"10.0.0.1, 10.0.0.2"}, 2) == "10.0.0.1");
    for (const std::string forged :
         {"6.6.6.6", "6.6.6.6, 7.7.7.7", "junk", ",,,", "6.6.6.6,", "\"10.0.0.3", "[::1", "::1"}) {
      CAPTURE(forged);
      CHECK(client({forged + ", 10.0.0.1, 10.0.0.2"}, 2) == "10.0.0.1");
      CHECK(client({forged, "10.0.0.1, 10.0.0.2"}, 2) == "10.0.0.1");
      CHECK(client({forged, forged, "10.0.0.1", "10.0.0.2"}, 2) == "10.0.0.1");
    }
  }

  TEST_CASE("lines are one list: spaces, empty elements and ports do not matter") {
    CHECK(client({"10.0.0.1 ,\t10.0.0.2:5000 "}, 1) == "10.0.0.2");
    CHECK(client({"10.0.0.1", "", "10.0.0.2,"}, 2) == "10.0.0.1");
    CHECK(client({"10.0.0.1,[FD00::2]:5000"}, 1) == "fd00::2");
    CHECK(client({"10.0.0.1,fd00:0::2"}, 1) == "fd00::2");
  }

  TEST_CASE("with too few values, the leftmost one is a client that has connected to an inner proxy") {
    CHECK(client({"10.0.0.1"}, 2) == "10.0.0.1");
    CHECK(client({"10.0.0.1", ", 10.0.0.2"}, 3) == "10.0.0.1");
    CHECK(client({"10.0.0.1, 10.0.0.2"}, trusted_hops_max) == "10.0.0.1");
  }

  TEST_CASE("a short header is a fault, unless it names a direct client beside a balancer that works") {
    ClientAddress address(2);
    const auto short_count_after = [&](std::string_view value) {
      const std::vector<starling::http::Header> headers{{"X-Forwarded-For", value}};
      address.of({.headers = headers, .from = {.address = Address::v4(192, 0, 2, 9), .port = 4711}});
      return address.forwarded_short();
    };
    CHECK(short_count_after("203.0.113.1") == 1);
    CHECK(short_count_after("203.0.113.2, 10.0.0.1") == 1);
    CHECK(short_count_after("203.0.113.1") == 1);
    CHECK(short_count_after("10.0.0.1") == 2);
    CHECK(short_count_after("") == 3);
    CHECK(address.forwarded_whole() == 1);
  }

  TEST_CASE("without a value, or with one that is not an address, the connected address counts") {
    CHECK(client({}, 1) == "192.0.2.9");
    CHECK(client({" , "}, 2) == "192.0.2.9");
    CHECK(client({"unknown, 10.0.0.1"}, 3) == "192.0.2.9");
    CHECK(client({"10.0.0.1, unknown"}, 1) == "192.0.2.9");
    CHECK(client({"10.0.0.1, unknown"}, 2) == "10.0.0.1");
  }

  TEST_CASE("every address has only one canonical form") {
    CHECK(client({}, 0, *Address::parse("FD00:0::9")) == "fd00::9");
    CHECK(client({}, 0, *Address::parse("::ffff:192.0.2.9")) == "192.0.2.9");
    const std::string longest = "1111:2222:3333:4444:5555:6666:7777:8888";
    CHECK(client({longest}, 1) == longest);
    CHECK(client({}, 0, Address::v4(255, 255, 255, 255)) == "255.255.255.255");
  }

  TEST_CASE("a client is counted by its network, and by its address where that is the same") {
    const auto counted = [](std::string_view text, ClientPrefixes prefixes = {}) {
      ClientAddress address(0, prefixes);
      const auto client = address.of({.headers = {}, .from = {.address = *Address::parse(text), .port = 1}});
      CHECK(client.address == Address::parse(text)->to_string());
      return std::string(client.counted_as);
    };
    CHECK(counted("2001:db8:1:2:3:4:5:6") == "2001:db8:1:2::/64");
    CHECK(counted("2001:db8:1:2::") == "2001:db8:1:2::/64");
    CHECK(counted("::1") == "::/64");
    CHECK(counted("192.0.2.9") == "");
    CHECK(counted("::ffff:192.0.2.9") == "");
    CHECK(counted("192.0.2.9", {.v4 = 24}) == "192.0.2.0/24");
    CHECK(counted("2001:db8:1:2:3:4:5:6", {.v6 = 128}) == "");
    CHECK(counted("2001:db8:1:2:3:4:5:6", {.v6 = 127}) == "2001:db8:1:2:3:4:5:6/127");
    CHECK(counted("2001:db8:1:2:3:4:5:6", {.v6 = 48}) == "2001:db8:1::/48");
    CHECK(counted("2001:db8:1:2:3:4:5:6", {.v6 = 1}) == "::/1");
  }

  TEST_CASE("a Unix socket gives no address, but a proxy can send one") {
    CHECK(client({}, 0, Address{}) == "");
    CHECK(client({"junk"}, 1, Address{}) == "");
    CHECK(client({"10.0.0.1"}, 1, Address{}) == "10.0.0.1");
  }

  TEST_CASE("random bytes at the left end do not change the client address") {
    std::mt19937 dice(7);
    for (int round = 0; round < 3000; ++round) {
      std::string forged;
      for (std::size_t i = dice() % 40; i > 0; --i) forged += "0123456789.:[],, \t\"abcx"[dice() % 22];
      CAPTURE(forged);
      CHECK(client({forged + ",10.0.0.1", "10.0.0.2"}, 2) == "10.0.0.1");
      static_cast<void>(client({forged}, 1));  // any result is fine, but no crash
    }
  }
}
