#include "rules/matcher.hpp"

#include <doctest/doctest.h>

#include <array>
#include <string>
#include <utility>
#include <vector>

#include "base/random.hpp"
#include "rules_file/address_advice.hpp"

namespace starling {
namespace {

using Kind = Matcher::Kind;

Matcher read(std::string written) {
  return Matcher::read("k", std::move(written));
}

/// The meaning of `*`, implemented simply and slowly as a reference.
bool fits_slowly(std::string_view pattern, std::string_view value) {
  if (pattern.empty()) return value.empty();
  if (pattern.front() == '*')
    return fits_slowly(pattern.substr(1), value) || (!value.empty() && fits_slowly(pattern, value.substr(1)));
  return !value.empty() && value.front() == pattern.front() &&
         fits_slowly(pattern.substr(1), value.substr(1));
}

std::string draw_text(Random& random, std::string_view characters, std::size_t length_max) {
  std::string text;
  for (std::size_t i = random.below(length_max + 1); i > 0; --i)
    text += characters[random.below(characters.size())];
  return text;
}

TEST_SUITE("rules.matcher") {
  TEST_CASE("what is written tells the kind, and is written again") {
    for (const auto& [written, kind] :
         std::vector<std::pair<std::string, Kind>>{{"", Kind::equal},
                                                   {"alice", Kind::equal},
                                                   {"/login/8", Kind::equal},
                                                   {"a/8", Kind::equal},
                                                   {"10.0.0.1", Kind::equal},
                                                   {"10.0.0.0/33", Kind::equal},
                                                   {"*", Kind::any},
                                                   {"svc-*", Kind::prefix},
                                                   {"*.example.com", Kind::pattern},
                                                   {"/api/*/users", Kind::pattern},
                                                   {"a*b*", Kind::pattern},
                                                   {"*a*", Kind::pattern},
                                                   {"10.*.0.0/8", Kind::pattern},
                                                   {"10.0.0.0/8", Kind::network},
                                                   {"10.0.0.1/8", Kind::network},
                                                   {"2001:DB8::/32", Kind::network}}) {
      CAPTURE(written);
      CHECK(read(written).kind == kind);
      CHECK(read(written).to_string() == written);
      CHECK(read(written).key == "k");
    }
  }

  TEST_CASE("several stars in a row are one") {
    CHECK(read("**") == read("*"));
    CHECK(read("/api/***") == read("/api/*"));
    CHECK(read("a**b") == read("a*b"));
  }

  TEST_CASE("a star stands for anything, also for nothing and for a slash") {
    const Matcher users = read("/api/*/users");
    for (const char* fits : {"/api/v1/users", "/api//users", "/api/a/b/users", "/api/users/users"})
      CHECK(users.matches(fits));
    for (const char* other :
         {"", "/api/users", "/api/v1/users/", "/api/v1/user", "x/api/v1/users", "/API/v1/users"})
      CHECK_FALSE(users.matches(other));
    CHECK(read("a*b*c").matches("abc"));
    CHECK(read("a*b*c").matches("a-b-b-c"));
    CHECK_FALSE(read("a*b*c").matches("acb"));
    CHECK_FALSE(read("ab*ba").matches("aba"));  // no character is taken twice
    CHECK(read("*.example.com").matches("shop.example.com"));
    CHECK_FALSE(read("*.example.com").matches("example.com"));
  }

  TEST_CASE("patterns fit what their definition says") {
    Random random(11);
    int fitting = 0;
    for (int round = 0; round < 20'000; ++round) {
      const std::string pattern = draw_text(random, "ab*", 7);
      const std::string value = draw_text(random, "ab", 9);
      CAPTURE(pattern);
      CAPTURE(value);
      const bool expected = fits_slowly(pattern, value);
      REQUIRE(read(pattern).matches(value) == expected);
      fitting += expected ? 1 : 0;
    }
    CHECK(fitting > 2'000);
  }

  TEST_CASE("what is said of two matchers holds for every value") {
    Random random(12);
    constexpr std::array<const char*, 5> networks{"10.0.0.0/8", "10.1.0.0/16", "10.1.2.3", "::/0",
                                                  "fd00::/8"};
    const auto draw = [&] {
      return read(random.chance(0.2) ? networks[random.below(networks.size())] : draw_text(random, "ab*", 5));
    };
    std::vector<std::string> values{"10.1.2.3", "10.9.9.9", "fd00::1"};
    for (int i = 0; i < 120; ++i) values.push_back(draw_text(random, "ab", 6));
    for (int round = 0; round < 3'000; ++round) {
      const Matcher one = draw(), other = draw();
      CAPTURE(one.to_string());
      CAPTURE(other.to_string());
      CHECK(one.overlaps(other) == other.overlaps(one));
      for (const std::string& value : values) {
        if (one.matches(value) && other.matches(value)) REQUIRE(one.overlaps(other));
        if (one.covers(other) && other.matches(value)) REQUIRE(one.matches(value));
      }
    }
    CHECK(read("a*").covers(read("ab*c")));
    CHECK(read("*b*").covers(read("ab*")));
    CHECK_FALSE(read("ab*").covers(read("a*")));
    CHECK(read("10.0.0.0/8").covers(read("10.1.0.0/16")));
    CHECK_FALSE(read("10.1.0.0/16").covers(read("10.0.0.0/8")));
    CHECK_FALSE(read("10.0.0.0/8").overlaps(read("11.0.0.0/8")));
    CHECK_FALSE(read("a*").overlaps(read("b*")));
    CHECK_FALSE(read("*a").overlaps(read("*b")));
  }

  TEST_CASE("a pattern of many stars comes to an end: tried with backtracking this one would not") {
    std::string pattern;
    for (int i = 0; i < 500; ++i) pattern += "*a";
    const std::string value(60'000, 'a');
    CHECK(read(pattern).matches(value));
    CHECK_FALSE(read(pattern + "*b*").matches(value));
    CHECK_FALSE(read("*" + std::string(1'000, 'a') + "b*").matches(value));
  }

  TEST_CASE("a network keeps its old meaning as a text: gateways may tell the network of a caller") {
    CHECK(read("10.0.0.0/8").matches("10.0.0.0/8"));
    CHECK(read("10.0.0.1/8").matches("10.0.0.1/8"));
    CHECK(read("10.0.0.0/8").matches("10.20.30.40"));
    CHECK(read("10.0.0.1/8").matches("10.20.30.40"));
    CHECK_FALSE(read("10.0.0.0/8").matches("10.1.0.0/16"));
    CHECK_FALSE(read("10.0.0.0/8").matches("11.0.0.0"));
    CHECK_FALSE(read("10.0.0.0/8").matches(""));
  }

  TEST_CASE("what looks like an address and fits none is told, with what to write") {
    const auto advice = [](std::string written) { return address_advice(read(std::move(written))); };
    for (const char* fine :
         {"alice", "/login/8", "a/8", "1.5/2", "10.0.0.0/8", "2001:db8::/32", "2001:DB8::/32", "::1",
          "10.0.0.1", "*", "10.*", "::ffff:10.0.0.0/104", "a:b", "12:30", "8080"}) {
      CAPTURE(fine);
      CHECK(advice(fine) == "");
    }
    CHECK(advice("10.0.0.1/8") ==
          "expected the first address of a network, found \"10.0.0.1/8\", which is read as 10.0.0.0/8; write "
          "that");
    for (const char* wrong :
         {"10.0.0.0/33", "10.0.0/8", "10.0.0.0/255.0.0.0", "010.0.0.0/8", "2001:db8/32", "::/129"}) {
      CAPTURE(wrong);
      CHECK(advice(wrong).starts_with("expected a network such as 10.0.0.0/8 or 2001:db8::/32, found \""));
      CHECK(network_advice(read(wrong)) == advice(wrong));
    }
    CHECK(advice("2001:DB8::1").starts_with("expected the usual form of an address, 2001:db8::1, found"));
    CHECK(advice("2001:DB8::1").ends_with("or 2001:db8::1/128 to match every spelling"));
    CHECK(advice("::ffff:10.0.0.1").ends_with("or 10.0.0.1/32 to match every spelling"));
    CHECK(network_advice(read("2001:DB8::1")) == "");
    for (const char* text : {"10.0.0.1", "1.2.3", "1.2.3/"}) CHECK(network_advice(read(text)) == "");
  }
}

}  // namespace
}  // namespace starling
