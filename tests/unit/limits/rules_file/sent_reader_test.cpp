#include "rules_file/sent_reader.hpp"

#include <doctest/doctest.h>

#include <string>
#include <vector>

namespace starling {
namespace {

TEST_SUITE("rules_file.sent_reader") {
  TEST_CASE("an unknown algorithm, too many keys and a control character are refused by name") {
    std::string definition;
    const auto refusal = [&](const SentTexts& texts, std::size_t keys_count) {
      const auto written = append_definition(texts, std::vector(keys_count, Entry{"k", "v"}), definition);
      return written ? "" : written.error();
    };
    CHECK(refusal({.name = "plan", .limit = "5/1m", .algorithm = "leaky"}, 1)
              .starts_with("starling-algorithm: expected"));
    CHECK(refusal({.name = "plan", .limit = "5/1m"}, match_keys_max + 1) ==
          "starling-limit: expected at most 16 keys beside it, found 17");
    REQUIRE(refusal({.name = "plan", .limit = "5/1m"}, 1).empty());
    CHECK(read_sent_rule("plan", definition));
    const auto rule = read_sent_rule("plan", definition + "\n");
    REQUIRE_FALSE(rule);
    CHECK(rule.error().starts_with("starling-limit: expected one line of UTF-8"));
  }
}

}  // namespace
}  // namespace starling
