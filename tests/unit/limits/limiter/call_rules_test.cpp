/// What a rules file says about calls and units.
#include <doctest/doctest.h>

#include "../rules_file/config_texts.hpp"
#include "base/amount_text.hpp"

namespace starling {
namespace {

std::string with(const std::string& keys) {
  return "rules:\n  - name: r\n    match: {user: \"*\"}\n    " + keys + "\n";
}

TEST_SUITE("limiter.call_rules") {
  TEST_CASE("a rule can limit calls at the same time, and say what calls cost") {
    const Rule slots = only_rule(with("at_once: 10"));
    CHECK(slots.at_once == 10);
    CHECK(slots.limits.empty());
    CHECK(slots.lease_s == lease_s_default);
    const Rule tokens = only_rule(
        with("limits: [{tokens: 100000, per: 1m}]\n    expected_cost: 1500\n    lease: 10m\n    at_once: 0"));
    CHECK(tokens.unit == LimitUnit::tokens);
    CHECK(tokens.limits == std::vector<Limit>{{100'000, 60}});
    CHECK(tokens.expected_cost == 1500);
    CHECK(tokens.lease_s == 600);
    CHECK(tokens.at_once == 0);
    const Rule plain = only_rule(with("limits: [{requests: 1, per: 1s}]"));
    CHECK(plain.lease_s == 0);
    CHECK_FALSE(plain.at_once);
  }

  TEST_CASE("money is counted in millionths") {
    const Rule rule = only_rule(with("expected_cost: 0.0042\n    limits: [{usd: 25.50, per: 1month}]"));
    CHECK(rule.unit == LimitUnit::usd);
    CHECK(rule.limits[0].requests == 25'500'000);
    CHECK(rule.expected_cost == 4200);
  }

  TEST_CASE("callers can have other numbers of calls") {
    const Rule rule =
        only_rule(with("limits: [{requests: 5, per: 1s}]\n    overrides: [{match: {user: a}, at_once: 50}]"));
    CHECK(rule.overrides[0].at_once == 50);
    CHECK(rule.lease_s == lease_s_default);
  }

  TEST_CASE("what makes no sense is told with its place") {
    const std::string limits = "limits: [{requests: 5, per: 1s}]\n    ";
    check_errors(with("at_once: -1"), {"4:14: rule: at_once: expected a whole number of calls, such as 10"});
    check_errors(with("expected_cost: 5\n    at_once: 5"),
                 {"4:20: rule: expected_cost: expected `limits` that the cost counts for, found none"});
    check_errors(with(limits + "expected_cost: 0"),
                 {"5:20: rule: expected_cost: expected what a call roughly costs"});
    check_errors(with(limits + "lease: 2d"), {"5:12: rule: lease: expected whole seconds from 1s to 1d"});
    check_errors(with("at_once: 5\n    unlimited: true"),
                 {"5:16: rule: unlimited: expected either `at_once` or"});
    check_errors(with("limits: [{tokens: 5, per: 1s}, {usd: 1, per: 1d}]"),
                 {"4:42: limit: usd: expected tokens, as in the other limits of this rule"});
    check_errors(with("limits: [{tokens: 5, usd: 1, per: 1d}]"),
                 {"4:31: limit: usd: expected one amount, found two; write a rule for each unit"});
    check_errors(with("limits: [{usd: 1.5.2, per: 1d}]"),
                 {"4:20: limit: usd: expected an amount from 0 to 100000000, with at most 6 decimals"});
    check_errors(with("limits: [{tokens: 1.5, per: 1d}]"), {"4:23: limit: tokens: expected a whole number"});
  }

  TEST_CASE("amounts are read as people write them") {
    CHECK(parse_amount("25", LimitUnit::usd) == 25'000'000);
    CHECK(parse_amount("0.0000345", LimitUnit::eur) == 35);  // a small cost is not free
    CHECK(parse_amount("0.000034", LimitUnit::eur) == 34);
    CHECK(parse_amount("1.0000000", LimitUnit::eur) == 1'000'000);
    CHECK(parse_amount("1500", LimitUnit::tokens) == 1500);
    CHECK(parse_amount("1e3", LimitUnit::usd) == 1'000'000'000);
    for (const char* text : {"", ".", "1.", ".5", "-1", "1e", "1,5", "99999999999999999999"})
      CHECK_FALSE(parse_amount(text, LimitUnit::usd));
    CHECK_FALSE(parse_amount("1.5", LimitUnit::tokens));
    CHECK(format_amount(25'500'000, LimitUnit::usd) == "25.5");
    CHECK(format_amount(4200, LimitUnit::usd) == "0.0042");
    CHECK(format_amount(1500, LimitUnit::tokens) == "1500");
  }
}

}  // namespace
}  // namespace starling
