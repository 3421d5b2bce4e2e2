#include "callers/key_patterns.hpp"

#include <doctest/doctest.h>

namespace starling {

TEST_SUITE("callers.key_patterns") {
  TEST_CASE("a stand-in fits the same patterns as its value") {
    const std::array texts{"sk-*", "sk-pro-*", "*-eu", "sk-*-x-*", "pk-*", "10.0.0.0/8", "10.1.0.0/16"};
    KeyPatterns patterns;
    for (const char* text : texts) patterns.add(Matcher::read("k", text));
    for (const char* value : {"other", "sk-1", "sk-pro-1-x-2-eu", "pk-eu", "10.1.2.3", "10.2.2.3"}) {
      const auto made = patterns.stand_in(patterns.fitting(value));
      REQUIRE(made);
      for (const char* text : texts)
        CHECK(Matcher::read("k", text).matches(*made) == Matcher::read("k", text).matches(value));
    }
  }

  TEST_CASE("there is none for too many patterns or an invented answer") {
    KeyPatterns patterns;
    for (std::size_t i = 1; i <= KeyPatterns::fitting_max + 1; ++i)
      patterns.add(Matcher::read("k", std::string(i, 'a') + "*"));
    CHECK(patterns.stand_in(patterns.fitting("aaaaaa")));
    CHECK_FALSE(patterns.stand_in(patterns.fitting("aaaaaaa")));
    CHECK_FALSE(patterns.stand_in(500));
    for (std::size_t i = 0; i < KeyPatterns::patterns_max; ++i)
      patterns.add(Matcher::read("k", std::to_string(i) + "*"));
    CHECK_FALSE(patterns.stand_in(patterns.fitting("b")));
  }
}

}  // namespace starling
