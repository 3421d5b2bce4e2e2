#include "health/advice/effect_advice.hpp"

#include <doctest/doctest.h>

#include "advised.hpp"

namespace starling {
namespace {

TEST_SUITE("health.effect_advice") {
  TEST_CASE("a rule that gets none of its keys is to do, and does harm from its first denial on") {
    NodeStatus status;
    status.effects = {{.rule = "plan", .absent_keys = {"user"}, .has_no_key = true}};
    CHECK(advised(status) == "to_do by_key_absent");
    status.effects[0].recent = {.checks = 10, .denials = 1};
    CHECK(advised(status) == "harm callers_merged");
  }

  TEST_CASE("a rule that gets some of its keys is to check, and does harm if its denials jump") {
    NodeStatus status;
    status.effects = {{.rule = "plan", .recent = {.checks = 10, .denials = 1}, .absent_keys = {"user"}}};
    CHECK(advised(status) == "check by_key_absent");
    status.effects[0].harm = RuleEffect::Harm::denials_jumped;
    CHECK(advised(status) == "harm callers_merged");
  }

  TEST_CASE("an absent key is left to the advice on --attributes if it is missing there") {
    NodeStatus status;
    status.effects = {{.rule = "plan", .absent_keys = {"user"}}};
    status.missing_keys = {{.key = "team", .rule = "teams"}};
    CHECK(advice_says(status, "no check has had a value"));
    status.missing_keys.push_back({.key = "user", .rule = "plan"});
    CHECK_FALSE(advice_says(status, "no check has had a value"));
  }

  TEST_CASE("a jump of denials points to the overrides if one sets the limit, and otherwise to the log") {
    NodeStatus status;
    status.effects = {{.rule = "plan", .harm = RuleEffect::Harm::denials_jumped}};
    CHECK(advice_says(status, "undo it: the log"));
    status.effects[0].has_other_limit = true;
    CHECK(advice_says(status, "undo it: `starling override list`"));
  }

  TEST_CASE("the command that lifts bans can be pasted into a shell, whatever the rule's name") {
    const auto has_command = [](const char* rule, std::string_view argument) {
      NodeStatus status;
      status.effects = {{.rule = rule, .harm = RuleEffect::Harm::bans_remain}};
      return advice_says(status, fmt::format("`starling ban lift --rule {} --all`", argument));
    };
    CHECK(has_command("shop:log-in_v1.2", "shop:log-in_v1.2"));
    CHECK(has_command("per $user", "'per $user'"));
    for (const char* rule : {"user's", "`user`", "two\nlines"}) CHECK(has_command(rule, "NAME"));
  }

  TEST_CASE("at most ten harmful rules are listed") {
    NodeStatus status;
    for (const std::size_t count : {10U, 11U}) {
      status.effects.assign(count, {.rule = "plan", .harm = RuleEffect::Harm::bans_remain});
      CHECK(advice_of(status).size() == 10);
    }
  }
}

}  // namespace
}  // namespace starling
