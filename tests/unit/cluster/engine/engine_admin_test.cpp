// What operators read and change through `EngineAdmin`: sums, corrections, overrides and bans.
#include <doctest/doctest.h>

#include "net.hpp"

namespace starling {
namespace {

using namespace std::chrono_literals;

struct Administered : Net {
  Side& node = add();
  EngineAdmin& admin = node.engine->admin();

  using Net::Net;
};

RuleSet rules_with_ban() {
  RuleSet rules = one_limit(1, 3600);
  rules.rules[0].ban_s = {600};
  return rules;
}

TEST_SUITE("engine.admin") {
  TEST_CASE("the sums of a rule have all hits, its hottest caller, and the limit of each window") {
    RuleSet rules = one_limit(100, 3600);
    rules.rules[0].limits.push_back({500, 86'400});
    rules.rules[0].at_once = 7;
    rules.rules[0].lease_s = 60;
    Rule& trial = rules.rules.emplace_back(one_limit(3, 3600).rules[0]);
    trial.name = "trial";
    trial.learning = true;
    Administered net(rules);
    net.ask(net.node, "alice", 30);
    net.ask(net.node, "bob", 12);
    const RuleSums sums = net.admin.sums(0, net.wall());
    std::map<Hits, std::pair<Hits, Hits>> by_limit;
    for (const RuleSums::OfWindow& window : sums.windows) {
      CHECK(window.rule == "per-principal");
      auto& [hits, most_used] = by_limit[window.limit];
      for (const auto& [number, group] : window.groups) {
        hits += group.hits;
        most_used = std::max(most_used, group.most_used);
      }
    }
    CHECK(by_limit == decltype(by_limit){{7, {2, 0}}, {100, {42, 30}}, {500, {42, 30}}});
    CHECK(sums.next == 0);
  }

  TEST_CASE("a counted caller is looked for under all rules, and in a large load under the first ones") {
    RuleSet rules;
    for (int number = 0; number < 1000; ++number) {
      Rule& rule = rules.rules.emplace_back(one_limit(9, 3600).rules[0]);
      rule.name = std::to_string(number);
      rule.match.push_back({.key = "route", .kind = Matcher::Kind::equal, .text = rule.name});
    }
    Administered net(rules);
    net.settle();
    for (const std::string_view name : {"15", "16", "999"}) {
      const std::array entries{Entry{"principal", name}, Entry{"route", name}};
      const Descriptor caller{.entries = entries};
      REQUIRE(net.node.engine->decide({.descriptors = std::span(&caller, 1)}, net.now, net.wall()).allowed);
    }
    const auto is_found = [&](const std::string& name) {
      return !net.admin.counted_values({.principal = name}, net.wall()).empty();
    };
    CHECK(is_found("999"));

    for (int other = 0; other < 10; ++other) CHECK_FALSE(is_found("nobody"));
    CHECK(is_found("15"));
    CHECK_FALSE(is_found("16"));

    net.now += 1s;
    CHECK(is_found("999"));
  }

  TEST_CASE("pages of sums are short, have each hit once, and repeat few groups") {
    constexpr std::size_t groups_count = 64;
    for (const auto& [rules_count, callers_count] : {std::pair(50U, 1000U), std::pair(2U, 45'000U)}) {
      RuleSet rules = one_limit(100, 3600);
      rules.rules.resize(rules_count, rules.rules[0]);
      for (std::size_t i = 0; i < rules_count; ++i) rules.rules[i].name = "r" + std::to_string(i);
      Net net(rules);
      auto& node = net.add({.origin = OriginId{1}, .counters_max = 200'000, .components_max = 800'000});
      for (std::size_t i = 0; i < callers_count; ++i) net.ask(node, "c" + std::to_string(i));

      std::map<std::string, Hits> hits;
      std::size_t pages_count = 0;
      std::size_t sums_count = 0;
      for (std::uint64_t from = 0; pages_count == 0 || from != 0; ++pages_count) {
        const RuleSums page = node.engine->admin().sums(from, net.wall());
        REQUIRE((page.next == 0 || page.next > from));
        from = page.next;
        const std::size_t sums_before = sums_count;
        for (const RuleSums::OfWindow& window : page.windows) {
          sums_count += window.groups.size();
          for (const auto& [number, group] : window.groups) hits[window.rule] += group.hits;
        }
        CHECK(sums_count - sums_before <= 2000 + groups_count);
      }

      CHECK(hits.size() == rules_count);
      for (const auto& [rule, sum] : hits) CHECK(sum == callers_count);
      CHECK(pages_count >= rules_count * callers_count / 20'000);
      CHECK(pages_count <= 5);
      CHECK(sums_count <= (rules_count + pages_count) * groups_count);
    }
  }

  TEST_CASE("any number is a safe place to begin a page of sums") {
    Administered net(one_limit(100, 3600));
    net.ask(net.node, "alice");
    for (unsigned bit = 0; bit < 64; ++bit)
      for (const std::uint64_t row : {0U, 1U, 500'000'000U})
        CHECK(net.admin.sums(std::uint64_t{1} << bit | row, net.wall()).windows.size() <= 1);
  }

  TEST_CASE("in the sums, the limit of a bucket is its burst") {
    RuleSet rules = one_limit(1, 3600);
    rules.rules[0].limits[0].burst = 20;
    Administered net(rules);
    net.ask(net.node, "alice");
    CHECK(net.admin.sums(0, net.wall()).windows.at(0).limit == 20);
  }

  TEST_CASE("a correction or a preview with a text that no packet can carry is refused") {
    Administered net(one_limit(10, 3600));
    const std::string name = "a\nb";
    const Entry entry{"principal", name};
    const Descriptor caller{std::span(&entry, 1)};
    net.ask(net.node, name, 4);
    const auto corrected = net.admin.correct({.descriptors = std::span(&caller, 1)}, "per-principal", 0, "",
                                             net.now, net.wall(), net.node);
    REQUIRE_FALSE(corrected);
    CHECK(corrected.error().code == ErrorCode::bad_field);
    CHECK(net.total(net.node, name) == 4);
    const RuntimeOverride what{.rule = "per-principal", .limits = {{5, 60}}};
    CHECK(net.admin.preview_override(what, {}, "ann", net.wall()));
    CHECK_FALSE(net.admin.preview_override(what, {}, name, net.wall()));
  }

  TEST_CASE("of two runtime overrides, a short value is narrower than a long pattern") {
    Administered net(one_limit(10, 3600));
    const auto set = [&](const Matcher& matcher, Hits limit) {
      REQUIRE(net.admin.set_override({.rule = "per-principal", .match = {matcher}, .limits = {{limit, 3600}}},
                                     {}, "", net.now, net.wall(), net.node));
    };
    set(Matcher::read("plan", "pro"), 1);
    set(Matcher::read("path", "/a/long/path/*"), 2);
    const std::array entries{Entry{"principal", "alice"}, Entry{"plan", "pro"},
                             Entry{"path", "/a/long/path/1"}};
    const Descriptor caller{entries};
    CHECK(
        net.node.engine->peek({.descriptors = std::span(&caller, 1)}, net.now, net.wall()).limits[0].limit ==
        1);
  }

  TEST_CASE("a block of a principal holds among many others, until it is removed") {
    Administered net(one_limit(10, 3600));
    const auto block_of = [](int number) {
      return RuntimeOverride{.kind = RuntimeOverride::Kind::blocking,
                             .principal = "caller-number-" + std::to_string(1000 + number)};
    };
    for (int i = 0; i < 20; ++i)
      REQUIRE(net.admin.set_override(block_of(i), {}, "", net.now, net.wall(), net.node));
    for (int i = 0; i < 20; ++i) CHECK_FALSE(net.ask(net.node, block_of(i).principal));
    for (int i = 0; i < 20; i += 2)
      REQUIRE(net.admin.clear_override(block_of(i), "", net.now, net.wall(), net.node));
    for (int i = 0; i < 21; ++i) CHECK(net.ask(net.node, block_of(i).principal) == (i % 2 == 0));
  }

  TEST_CASE("bans are listed by the time that is left") {
    Administered net(rules_with_ban());
    net.settle();
    for (const char* caller : {"first", "second", "third"}) {
      for (int i = 0; i < 2; ++i) net.ask(net.node, caller);
      net.pass(2s);
    }
    std::string order;
    for (const TopRow& row : net.admin.top({.by = TopQuery::By::ban}, net.now, net.wall(), net.node).rows)
      order += row.principal + ' ';
    CHECK(order == "principal=third principal=second principal=first ");
  }

  TEST_CASE("a ban that cannot be lifted once more is an error, and goes on") {
    Administered net(rules_with_ban());
    net.settle();
    const auto ban_and_lift = [&] {
      net.now += 6s;
      net.pass(1ms);
      for (int i = 0; i < 2; ++i) net.ask(net.node, "alice");
      return net.admin.lift_bans(0, net.now, net.wall());
    };
    for (std::uint64_t i = 0; i < Ban::lifts_max; ++i) REQUIRE(ban_and_lift().value().count == 1);
    CHECK_FALSE(ban_and_lift());
    CHECK(net.admin.top({.by = TopQuery::By::ban}, net.now, net.wall(), net.node).rows.size() == 1);
  }

  TEST_CASE("a ban goes on if the reset of its caller is refused") {
    Administered net(rules_with_ban());
    net.settle();
    const Entry entry{"principal", "a\nb"};  // no packet can carry it
    for (int i = 0; i < 2; ++i) net.ask(net.node, entry.value);
    const Descriptor caller{std::span(&entry, 1)};
    const Request request{.descriptors = std::span(&caller, 1)};
    const auto lifted =
        net.admin.lift_ban(request, net.rules.rules[0].name, "", net.now, net.wall(), net.node);
    REQUIRE_FALSE(lifted);
    CHECK(lifted.error().code == ErrorCode::bad_field);
    CHECK(net.admin.top({.by = TopQuery::By::ban}, net.now, net.wall(), net.node).rows.size() == 1);
  }

  TEST_CASE("an address that is heard has a second to answer, also after a long silence") {
    Administered net(one_limit(10, 3600));
    const Net::Side& deaf = net.add();
    bool is_up = false;
    net.copies = [&](const Net::Datagram&, std::size_t to) { return is_up && to != deaf.index ? 1 : 0; };
    net.settle();
    net.pass(3s);
    is_up = true;
    const auto view = [&] { return net.node.engine->peers(net.now).at(0); };
    for (int i = 0; i < 1000 && !view().heard; ++i) net.pass(10ms);
    CHECK(view().is_new);
    net.pass(1100ms);
    CHECK(view().heard);
    CHECK_FALSE(view().is_new);
  }
}

}  // namespace
}  // namespace starling
