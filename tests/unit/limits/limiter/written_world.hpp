/// A test fixture: a limiter whose rules are written as in a file.
#pragma once

#include <doctest/doctest.h>

#include "limiter_world.hpp"
#include "rules_file/config_file.hpp"

namespace starling {

struct WrittenWorld : LimiterWorld {
  static RuleSet parsed(const std::string& rules) {
    auto config = parse_config("rules: [" + rules + "]", "f");
    if (!config) FAIL(config.error().front().to_string());
    return config->rules;
  }
  /// One rule with these further keys, for each principal.
  static std::string each(const std::string& keys, const std::string& name = "each") {
    return "{name: " + name + ", match: {principal: '*'}, " + keys + "}";
  }
  explicit WrittenWorld(const std::string& rules) : LimiterWorld(parsed(rules)) {}

  CountedDecision send(Request request, const Descriptor& descriptor = {.entries = alice}) {
    around.wall = wall;
    if (request.lease.empty()) request.descriptors = std::span(&descriptor, 1);
    return last = limiter.decide(request, around, counters);
  }
  int passing(int count, const Entries& entries = alice) {
    int passed = 0;
    for (int i = 0; i < count; ++i) passed += allows(entries) ? 1 : 0;
    return passed;
  }
  void pass_ms(std::uint64_t ms) { wall += std::chrono::milliseconds(ms); }
};

}  // namespace starling
