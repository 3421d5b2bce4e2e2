#include "check/attribute_sources.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

using namespace starling;
using namespace starling::check;

namespace {

struct Asked {
  std::vector<starling::http::Header> headers = {};
  std::string_view below = {};
  std::vector<Entry> given = {};
};

std::string gather(AttributeSources& sources, const Asked& asked) {
  const starling::http::RequestView request{
      .method = "GET", .headers = asked.headers, .from = {.address = Address::v4(192, 0, 2, 9), .port = 1}};
  const auto entries = sources.gather({.request = request, .below = asked.below}, asked.given);
  if (!entries) return "error: " + entries.error();
  std::string out;
  for (const Entry& entry : *entries) out += std::string(entry.key) + "=" + std::string(entry.value) + ";";
  return out;
}

std::string gather(std::string_view map, const Asked& asked, std::uint8_t hops = 0) {
  AttributeSources sources(AttributeMap::parse(map).value(), hops);
  return gather(sources, asked);
}

}  // namespace

TEST_SUITE("check.attribute_sources") {
  TEST_CASE("without `--attributes` the result is the query's entries, without a copy") {
    AttributeSources none;
    const std::vector<Entry> given{{"a", "1"}, {"b", ""}};
    const starling::http::RequestView request{.method = "GET", .headers = {}};
    const auto entries = none.gather({.request = request, .below = "/login"}, given);
    REQUIRE(entries.has_value());
    CHECK(entries->data() == given.data());
    CHECK(entries->size() == 2);
  }

  TEST_CASE("attributes come after the query's entries, in the order of `--attributes`") {
    CHECK(gather("path,principal=X-Api-Key,client_ip",
                 {.headers = {{"x-api-key", "k1"}}, .below = "/login", .given = {{"tier", "gold"}}}) ==
          "tier=gold;path=/login;principal=k1;client_ip=192.0.2.9;");
    CHECK(gather("client_ip", {.headers = {{"X-Forwarded-For", "6.6.6.6, 10.0.0.1"}}}, 1) ==
          "client_ip=10.0.0.1;");
    CHECK(gather("a=@method,b=@host,c=@scheme",
                 {.headers = {{"Host", "H"}, {"X-Forwarded-Proto", "https"}}}) == "a=GET;b=h;c=https;");
  }

  TEST_CASE("X-Forwarded-For without trusted hops is counted if `client_ip` is determined") {
    const std::vector<starling::http::Header> forwarded{{"X-Forwarded-For", "10.0.0.1"}};
    AttributeSources address(AttributeMap::parse("client_ip").value(), 0);
    CHECK(gather(address, {.headers = forwarded, .given = {{"client_ip", "10.0.0.1"}}}) ==
          "client_ip=10.0.0.1;");
    CHECK(address.forwarded_ignored() == 0);
    CHECK(gather(address, {.headers = forwarded}) == "client_ip=192.0.2.9;");
    CHECK(address.forwarded_ignored() == 1);
    AttributeSources twice(AttributeMap::parse("client_ip,principal=X-User|@client_ip").value(), 0);
    CHECK(gather(twice, {.headers = forwarded}) == "client_ip=192.0.2.9;principal=192.0.2.9;");
    CHECK(twice.forwarded_ignored() == 1);
    AttributeSources path(AttributeMap::parse("path").value(), 0);
    CHECK(gather(path, {.headers = forwarded, .below = "/a"}) == "path=/a;");
    CHECK(path.forwarded_ignored() == 0);
  }

  TEST_CASE("only an address that the node determines itself is counted by its network") {
    const std::vector<starling::http::Header> headers{{"X-Forwarded-For", "2001:db8:1:2::9"},
                                                      {"X-Address", "2001:db8:1:2::8"}};
    const std::vector<Entry> given{{"given", "2001:db8:1:2::7"}};
    AttributeSources sources(
        AttributeMap::parse("client_ip,header=X-Address,either=X-Missing|@client_ip,method").value(), 1);
    const starling::http::RequestView request{.method = "GET", .headers = headers};
    const auto entries = sources.gather({.request = request, .below = {}}, given);
    REQUIRE(entries.has_value());
    REQUIRE(entries->size() == 5);
    CHECK((*entries)[0].counted_as == "");
    CHECK((*entries)[1].value == "2001:db8:1:2::9");
    CHECK((*entries)[1].counted_as == "2001:db8:1:2::/64");
    CHECK((*entries)[2].value == "2001:db8:1:2::8");
    CHECK((*entries)[2].counted_as == "");
    CHECK((*entries)[3].value == "2001:db8:1:2::9");
    CHECK((*entries)[3].counted_as == "2001:db8:1:2::/64");
    CHECK((*entries)[4].counted_as == "");
  }

  TEST_CASE("a key in the query wins, also over a header that would be refused") {
    const Asked asked{.headers = {{"X-Api-Key", "a"}, {"X-Api-Key", "b"}}, .given = {{"principal", "alice"}}};
    CHECK(gather("principal=X-Api-Key,path", asked) == "principal=alice;");
    CHECK(gather("principal=X-Api-Key", {.headers = {{"X-Api-Key", "a"}}, .given = {{"principal", ""}}}) ==
          "principal=;");
  }

  TEST_CASE("the first source that is not empty wins") {
    constexpr std::string_view map = "principal=X-User|X-Api-Key|@client_ip";
    CHECK(gather(map, {.headers = {{"X-Api-Key", "k"}, {"X-User", "u"}}}) == "principal=u;");
    CHECK(gather(map, {.headers = {{"X-Api-Key", "k"}, {"X-User", ""}}}) == "principal=k;");
    CHECK(gather(map, {.headers = {{"X-Api-Key", ""}}}) == "principal=192.0.2.9;");
    CHECK(gather("principal=X-User", {.headers = {{"X-User", ""}}}) == "");
    CHECK(gather("principal=X-User,path,scheme", {}) == "");
  }

  TEST_CASE("an API key that spells an address counts under its sender's own address") {
    for (const char* key : {"192.0.2.2", "2001:db8::/64"})
      CHECK(gather("principal=X-Api-Key|@client_ip", {.headers = {{"X-Api-Key", key}}}) ==
            "principal=192.0.2.9;");
  }

  TEST_CASE("a second value is refused in a header that is used, and ignored in other headers") {
    const std::vector<starling::http::Header> twice{{"X-User", "u"}, {"X-Api-Key", "a"}, {"x-api-key", "b"}};
    CHECK(gather("principal=X-User|X-Api-Key", {.headers = twice}) == "principal=u;");
    CHECK(gather("other=X-Other", {.headers = twice}) == "");
    CHECK(gather("key=X-Api-Key", {.headers = twice})
              .starts_with("error: expected headers that agree, found X-Api-Key"));
    CHECK(gather("path=X-Path|@path", {.headers = {{"X-Forwarded-Uri", "/a"}, {"X-Original-URI", "/b"}}})
              .starts_with("error: "));
  }

  TEST_CASE("one fact under two keys, and the next request after a longer one") {
    AttributeSources sources(AttributeMap::parse("a=@path,b=@host,c=@path,d=@host").value(), 0);
    CHECK(gather(sources, {.headers = {{"Host", "LONG.example.com"}}, .below = "/a/%62/long/path"}) ==
          "a=/a/b/long/path;b=long.example.com;c=/a/b/long/path;d=long.example.com;");
    CHECK(gather(sources, {.headers = {{"Host", "H"}}, .below = "//x"}) == "a=/x;b=h;c=/x;d=h;");
    CHECK(gather(sources, {}) == "");
  }

  TEST_CASE("the maximum number of entries, with the longest possible headers") {
    std::string map;
    std::vector<std::string> names;
    for (std::size_t i = 0; i < starling::http::query_entries_max; ++i)
      names.push_back("q" + std::to_string(i));
    for (std::size_t i = 0; i < attributes_max; ++i)
      map += (i == 0 ? "k" : ",k") + std::to_string(i) + "=X-Long";
    std::vector<Entry> given;
    for (const std::string& name : names) given.push_back({name, "v"});
    const std::string value(16'000, 'v');
    const std::string text = gather(map, {.headers = {{"X-Long", value}}, .given = given});
    CHECK(text.starts_with("q0=v;"));
    CHECK(text.ends_with(";k15=" + value + ";"));
    CHECK(static_cast<std::size_t>(std::count(text.begin(), text.end(), ';')) == check_entries_max);
  }
}
