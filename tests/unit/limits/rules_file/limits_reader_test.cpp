#include "rules_file/limits_reader.hpp"

#include <doctest/doctest.h>

#include <algorithm>

#include "config_texts.hpp"

namespace starling {
namespace {

std::string budget_item(std::string_view name, std::string_view limit, std::string_view more = "") {
  return fmt::format("- {{name: {}, match: {{user: '*'}}, limits: [{{{}}}]{}}}\n", name, limit, more);
}

std::string budget_file(std::string_view limit, std::string_view more = "") {
  return "rules:\n" + budget_item("plan", limit, more);
}

void check_first_says(const std::vector<std::string>& lines, std::string_view words) {
  REQUIRE_MESSAGE(!lines.empty(), std::string(words));
  CHECK_MESSAGE(lines.front().find(words) != std::string::npos, lines.front());
}

}  // namespace

TEST_SUITE("rules_file.limits_reader") {
  TEST_CASE("limits are read as people type them") {
    for (const auto& same : std::vector<std::pair<std::string, std::string>>{
             {"tokens: 100k, per: minute", "tokens: 100000, per: 1m"},
             {"requests: 12.0, per: second", "requests: 12, per: 1s"},
             {"bytes: 2TB, per: Hour", "bytes: 2000000000000, per: 1h"},
             {"USD: $25, per: Month", "usd: 25, per: month"},
             {"krw: 2M, per: 1day", "krw: 2000000, per: 1d"},
             {"eur: 0.125, per: 12 hours", "eur: 0.1250, per: 12h"},
             {"Tokens: 1, per: week, starts_on: Sunday", "tokens: 1, per: week, starts_on: sunday"}}) {
      CHECK(only_rule(budget_file(same.first)).limits == only_rule(budget_file(same.second)).limits);
      CHECK(warnings_of(budget_file(same.first)).empty());
    }
  }

  TEST_CASE("what may be meant otherwise keeps its meaning and gets a warning") {
    CHECK(only_rule(budget_file("eur: 1.000, per: 1d")).limits[0].requests == 1'000'000);
    check_first_says(warnings_of(budget_file("eur: 1.000, per: 1d")), "read as 1 eur");
    for (const std::string length : {"93601s", "612001s", "2685601000ms", "31622399s"}) {
      const std::string file = budget_file("eur: 1, per: " + length);
      CHECK(only_rule(file).limits[0].kind() == LimitKind::calendar);
      check_first_says(warnings_of(file), "is read as the calendar period");
    }
  }

  TEST_CASE("errors name a decimal comma and bare carriage returns") {
    check_first_says(errors_of(budget_file("eur: 25,50, per: 1d")), "instead of a comma");
    check_first_says(errors_of(budget_file("eur: 1.025,50, per: 1d")), "instead of a comma");
    for (std::string file :
         {budget_file("eur: 25, per: 1d"), "# plans\n" + budget_file("eur: 25, per: 1d")}) {
      std::replace(file.begin(), file.end(), '\n', '\r');
      if (const auto read = parse_config(file, "rules.yaml"))  // yaml-cpp 0.8 takes them as ends of lines
        CHECK(read->rules.rules.at(0).limits.at(0).requests == 25'000'000);
      else
        check_first_says(errors_of(file), "(CR)");
    }
  }

  TEST_CASE("an override that leaves out the calendar of its rule gets a warning") {
    const auto with = [](const std::string& keys) {
      return budget_file("usd: 1, per: month, starts_on: 17, time_zone: Asia/Tokyo",
                         ", overrides: [{match: {user: a}, limits: [{usd: 2, " + keys + "}]}]");
    };
    check_first_says(warnings_of(with("per: month")), "`starts_on: 17, time_zone: Asia/Tokyo`");
    CHECK(calendar_of(only_rule(with("per: month")).overrides[0].limits[0].calendar) == Calendar());
    check_first_says(warnings_of(with("per: month, starts_on: 3")), "`time_zone: Asia/Tokyo`");
    CHECK(warnings_of(with("per: month, starts_on: 1, time_zone: UTC")).empty());
    CHECK(warnings_of(with("per: 1h")).empty());
  }

  TEST_CASE("only rules that can be one get the advice to merge") {
    const std::string first = budget_file("tokens: 1, per: month");
    check_first_says(warnings_of(first + budget_item("b", "tokens: 1, per: 1s")), "merge them");
    for (const char* limit : {"usd: 1, per: 1s", "tokens: 1, per: month, starts_on: 2"})
      CHECK(warnings_of(first + budget_item("b", limit)).empty());
    for (const char* more : {", algorithm: sliding_window", ", by: []", ", quota_mode: true",
                             ", learning: true", ", expected_cost: 1", ", ignoring: [a]"})
      CHECK(warnings_of(first + budget_item("b", "tokens: 1, per: 1s", more)).empty());
  }

  TEST_CASE("the first name of a budget belongs to no other rule") {
    const std::string limit = "usd: 1, per: month";
    const std::string renamed = budget_file(limit, ", renamed_from: old");
    CHECK(only_rule(renamed).counted_name() == "old");
    CHECK(only_rule(budget_file(limit, ", renamed_from: plan")).renamed_from.empty());
    check_first_says(errors_of(renamed + budget_item("old", limit)), "no other rule uses");
    check_first_says(errors_of(renamed + budget_item("b", limit, ", renamed_from: old")),
                     "no other rule uses");
  }
}

}  // namespace starling
