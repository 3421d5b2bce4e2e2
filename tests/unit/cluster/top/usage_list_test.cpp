#include "top/usage_list.hpp"

#include <doctest/doctest.h>
#include <fmt/format.h>

#include <map>

#include "../engine/backup.hpp"

namespace starling {
namespace {

using UsedBy = std::map<std::string, Hits>;

RuleSet calendar_rules(const Calendar& calendar = {}) {
  RuleSet rules = RuleSet::built_in();
  rules.rules[0].limits = {Limit{1000, envelope_s_of(calendar.period), find_calendar(calendar).value()}};
  return rules;
}

struct Billing : Net {
  explicit Billing(const Calendar& calendar = {}) : Net(calendar_rules(calendar)) {}

  struct List {
    UsedBy used;  ///< "?": without a name
    std::set<UsageGap> gaps;
    std::size_t rows = 0;
  };
  List list(Side& side, bool is_previous = false) {
    List all;
    UsageQuery query{.is_previous = is_previous};
    do {
      const UsagePage page = side.engine->admin().usage(query, now, wall()).value();
      REQUIRE(page.rows.size() <= UsageList::rows_per_page_max);
      for (const UsageRow& row : page.rows) all.used[row.principal.value_or("?")] += row.booked.sum();
      all.rows += page.rows.size();
      all.gaps.insert(page.gaps.begin(), page.gaps.end());
      query.after = page.next;
    } while (query.after);
    return all;
  }

  /// Ends at `second`, after the engines have come to believe their clocks.
  void jump_to(std::uint64_t second) {
    now += std::chrono::seconds(second - 7 - ms_since_epoch(wall()) / 1000);
    for (int i = 0; i < 7; ++i) {
      now += std::chrono::seconds(1);
      for (Side& side : sides)
        if (side.engine) side.engine->on_tick(now, wall(), side);
      deliver();
    }
  }
  std::uint64_t period_end_s() const { return period_at(rules.rules[0].limits[0].calendar, wall()).end_s; }

  void refund(Side& side, std::string_view principal, Hits hits) {
    const Entry entry{"principal", principal};
    const Descriptor descriptor{.entries = std::span(&entry, 1), .hits = hits, .is_refund = true};
    side.engine->decide({.descriptors = std::span(&descriptor, 1)}, now, wall());
  }
  void correct(Side& side, std::string_view principal, Hits used) {
    const Entry entry{"principal", principal};
    const Descriptor descriptor{std::span(&entry, 1)};
    REQUIRE(side.engine->admin().correct({.descriptors = std::span(&descriptor, 1)}, rules.rules[0].name,
                                         used, "", now, wall(), side) == 1U);
  }
  Side& add_alone(std::uint32_t counters_max = 1000, bool saves_names = false) {
    EngineOptions options = options_for(OriginId{sides.size() + 1});
    options.has_neighborhood = false;
    options.counters_max = counters_max;
    options.saves_names = saves_names;
    return add(options);
  }
};

}  // namespace

TEST_SUITE("top.usage_list") {
  TEST_CASE("a period with its refunds and corrections is listed until the next one ends, and not longer") {
    for (const Calendar& calendar :
         {Calendar{.period = Period::day, .time_zone = "Europe/Berlin"}, Calendar{.period = Period::week},
          Calendar{.starts_on = 31, .time_zone = "Pacific/Auckland"},
          Calendar{.period = Period::year, .starts_on = 101}}) {
      Billing net(calendar);
      auto& node = net.add_alone();
      UsedBy before;
      for (Hits period = 1; period <= 14; ++period) {
        net.ask(node, "alice", 100);
        net.refund(node, "alice", period);
        net.ask(node, "bob", 100);
        net.correct(node, "bob", period);
        net.refund(node, "bob", 1);
        net.jump_to(net.period_end_s() - 1);
        const UsedBy running{{"principal=alice", 100 - period}, {"principal=bob", period - 1}};
        CHECK(net.list(node).used == running);
        CHECK(net.list(node, true).used == before);
        CHECK(net.list(node, true).gaps.empty());
        before = running;
        net.now += std::chrono::seconds(1);
        CHECK(net.list(node).rows == 0);
      }
    }
  }

  TEST_CASE("names survive lost packets and the node that saw them, and then nothing is sent") {
    Billing net;
    auto& first = net.add();
    net.add();
    net.settle();
    int sent = 0;
    net.copies = [&](const Net::Datagram& datagram, std::size_t) {
      return wire::kind_of(datagram.bytes) == wire::Kind::names && ++sent % 5 == 1 ? 0 : 1;
    };
    UsedBy expected;
    for (Hits i = 0; i < 1200; ++i) {
      net.ask(first, std::to_string(i), 1 + i % 7);
      expected[fmt::format("principal={}", i)] = 1 + i % 7;
    }
    net.pass(std::chrono::seconds(12));
    first.engine.reset();
    auto& late = net.add();
    net.resolve();
    net.pass(std::chrono::seconds(20));
    const Billing::List list = net.list(late);
    CHECK(list.used == expected);
    CHECK(list.gaps.empty());
    sent = 0;
    net.pass(std::chrono::seconds(2));
    CHECK(sent == 0);
  }

  TEST_CASE("a node is ready only with the names, because a rolling restart then stops the next one") {
    Billing net;
    auto& first = net.add();
    net.settle();
    net.ask(first, "alice", 5);
    int lost = 0;
    net.copies = [&](const Net::Datagram& datagram, std::size_t) {
      return wire::kind_of(datagram.bytes) == wire::Kind::names && ++lost == 1 ? 0 : 1;
    };
    auto& second = net.add();
    net.resolve();
    while (second.engine->state() != EngineState::ready) net.pass(std::chrono::milliseconds(1));
    CHECK(net.list(second).used == UsedBy{{"principal=alice", 5}});
  }

  TEST_CASE("after a restart of all nodes, `top` has the names and leaves out the period that has ended") {
    Billing net(Calendar{.period = Period::day});
    auto& old = net.add_alone(1000, true);
    net.ask(old, "alice", 5);
    net.jump_to(net.period_end_s() + 10);
    net.ask(old, "bob", 7);
    auto& node = Backup::of_stopped(net, old).start(net);
    net.resolve();
    net.pass(std::chrono::seconds(3));
    const TopView view = node.engine->admin().top({}, net.now, net.wall(), node);
    REQUIRE(view.rows.size() == 1);
    CHECK(view.rows[0].principal == "principal=bob");
    CHECK(view.rows[0].limit == 1000);
  }

  TEST_CASE("names are saved only on request; without them the rows stay, and a request names its row") {
    for (const bool saves_names : {false, true}) {
      Billing net;
      auto& old = net.add_alone(1000, saves_names);
      net.ask(old, "alice", 5);
      net.ask(old, "bob", 7);
      const Backup backup = Backup::of_stopped(net, old);
      std::string file;
      for (const auto& record : backup.records)
        file.append(reinterpret_cast<const char*>(record.data()), record.size());
      CHECK((file.find("alice") != std::string::npos) == saves_names);
      auto& node = backup.start(net);
      net.resolve();
      net.pass(std::chrono::seconds(3));
      net.ask(node, "bob");
      CHECK(net.list(node).used == UsedBy{{saves_names ? "principal=alice" : "?", 5}, {"principal=bob", 8}});
      CHECK(net.list(node).gaps.empty());
    }
  }

  TEST_CASE("a secret is a fingerprint, also where secrets are shown") {
    Billing net;
    EngineOptions options = net.options_for(OriginId{1});
    options.secret_keys.add("principal");
    options.secret_keys.set_shown(true);
    auto& node = net.add(options);
    net.ask(node, "made-up-0123456789");
    CHECK(net.list(node).used == UsedBy{{"principal=" + Fingerprint::of("made-up-0123456789").text(), 1}});
  }

  TEST_CASE("counts that the roster lacks are listed once, without their refunds as callers") {
    Billing net;
    auto& first = net.add();
    auto& second = net.add();
    net.copies = [](const Net::Datagram& datagram, std::size_t) {
      return wire::kind_of(datagram.bytes) == wire::Kind::names ? 0 : 1;
    };
    net.settle();
    for (const char* caller : {"alice", "bob", "carol"}) net.ask(first, caller, 100);
    net.refund(first, "alice", 30);
    net.refund(first, "bob", 100);
    net.correct(first, "carol", 5);
    net.pass(std::chrono::seconds(9));
    const Billing::List list = net.list(second);
    CHECK(list.rows == 3);
    CHECK(list.used == UsedBy{{"?", 75}});
    CHECK(list.gaps == std::set{UsageGap::unknown_rule});
  }

  TEST_CASE("a list says that counts gave way or were not counted, also after a restart with more room") {
    Billing net;
    auto& small = net.add_alone(100);
    for (int i = 0; i < 70; ++i) net.ask(small, std::to_string(i));
    net.jump_to(net.period_end_s());
    for (int i = 0; i < 70; ++i) net.ask(small, std::to_string(i));
    CHECK(net.list(small).gaps.empty());
    CHECK(net.list(small, true).gaps == std::set{UsageGap::gave_way});
    for (int i = 70; i < 110; ++i) net.ask(small, std::to_string(i));
    CHECK(net.list(small).gaps == std::set{UsageGap::uncounted, UsageGap::table_full});
    auto& large = Backup::of_stopped(net, small).start(net);
    CHECK(net.list(large).gaps == std::set{UsageGap::uncounted, UsageGap::not_in_sync});
    CHECK(net.list(large, true).gaps.contains(UsageGap::gave_way));
  }

  TEST_CASE("a node without a roster gets neither names nor counts that it would refuse") {
    Billing net({.period = Period::day});
    auto& first = net.add_alone();
    const Window envelope =
        Window::at(WallTime{std::chrono::seconds(net.period_end_s() - 86'400)}, envelope_s_of(Period::day));
    net.ask(first, "alice");
    net.pass(std::chrono::seconds(9));
    net.jump_to(WindowRetention{}.needed_until_ms(envelope) / 1000 + 1);
    net.ask(first, "bob");
    auto& joiner = net.add();
    bool is_older = false;
    SUBCASE("of this version") {}
    SUBCASE("of an older one") {
      is_older = true;
    }
    wire::Decoder decoder(KeyedHash("starling").cluster_tag());
    bool has_names = false;
    net.alter = [&](Net::Datagram& datagram, std::size_t to) {
      const auto kind = decoder.open(datagram.bytes, datagram.via);
      if (!is_older) return;
      has_names = has_names || (to == joiner.index && kind == wire::Kind::names);
      if (kind != wire::Kind::heartbeat) return;
      wire::Heartbeat heartbeat = *decoder.heartbeat().value();
      heartbeat.roster = 0;
      const auto bytes = net.encoder.encode(heartbeat);
      datagram.bytes.assign(bytes.begin(), bytes.end());
    };
    net.settle();
    net.pass(std::chrono::seconds(2));
    CHECK_FALSE(has_names);
    CHECK(net.total(joiner, "bob") == 1);
    CHECK(joiner.engine->sizes().counters == (is_older ? 1 : 2));
    CHECK(net.list(joiner, true).gaps.contains(UsageGap::older_node) == is_older);
  }

  TEST_CASE("a page that is read in short slices has the rows of one that is read at once") {
    Billing net;
    auto& node = net.add_alone();
    for (int i = 0; i < 600; ++i) net.ask(node, std::to_string(i), i % 2 == 0 ? 1 : 900);
    const UsageQuery query{.above_percent = 50};
    const UsagePage whole = node.engine->admin().usage(query, net.now, net.wall()).value();

    UsagePage page;
    int slices = 0;
    do {
      page = node.engine->admin().usage(query, net.now, net.wall(), Slice::of_rows(7), page).value();
      net.now += std::chrono::milliseconds(100);
    } while (page.is_unfinished && ++slices < 1000);

    CHECK(slices > 70);
    CHECK(page.next == whole.next);
    CHECK(page.rows.size() == UsageList::rows_per_page_max / 2);
    CHECK(std::ranges::equal(page.rows, whole.rows, {}, &UsageRow::principal, &UsageRow::principal));
  }

  TEST_CASE("a cursor holds its periods across a border, and is refused by another node and after an hour") {
    Billing net;
    auto& node = net.add_alone();
    for (int i = 0; i < 600; ++i) net.ask(node, std::to_string(i));
    net.jump_to(net.period_end_s() - 1);
    const UsageQuery rest{.after = node.engine->admin().usage({}, net.now, net.wall()).value().next};
    net.now += std::chrono::seconds(5);
    CHECK(node.engine->admin().usage(rest, net.now, net.wall()).value().rows.size() == 100);
    CHECK(net.add().engine->admin().usage(rest, net.now, net.wall()).error() == UsageRefusal::other_node);
    net.now += std::chrono::hours(1);
    CHECK(node.engine->admin().usage(rest, net.now, net.wall()).error() == UsageRefusal::too_late);
    CHECK(node.engine->admin().usage({.rule = "other"}, net.now, net.wall()).error() ==
          UsageRefusal::unknown_rule);
    CHECK(node.engine->admin()
              .usage({.rule = net.rules.rules[0].name, .per = Period::day}, net.now, net.wall())
              .error() == UsageRefusal::no_calendar);
  }

  TEST_CASE("a list of the previous period is refused if its rows expire between two pages") {
    Billing net;
    auto& node = net.add_alone();
    for (int i = 0; i < 600; ++i) net.ask(node, std::to_string(i));
    net.jump_to(net.period_end_s() + 10);
    net.jump_to(net.period_end_s() - 1);
    UsageQuery query{.is_previous = true};
    query.after = node.engine->admin().usage(query, net.now, net.wall()).value().next;
    REQUIRE(query.after);
    net.jump_to(net.period_end_s() + 1800);
    const auto rest = node.engine->admin().usage(query, net.now, net.wall());
    REQUIRE_FALSE(rest);
    CHECK(rest.error() == UsageRefusal::too_late);
  }

  TEST_CASE("the list of one rule leaves out nameless counts of another") {
    Billing net;
    Rule& teams = net.rules.rules.emplace_back(calendar_rules().rules[0]);
    teams.name = "teams";
    teams.match = {Matcher::read("team", "*")};
    auto& first = net.add();
    auto& second = net.add();
    net.copies = [](const Net::Datagram& datagram, std::size_t) {
      return wire::kind_of(datagram.bytes) == wire::Kind::names ? 0 : 1;
    };
    net.settle();
    net.ask(first, "alice", 100);
    net.pass(std::chrono::seconds(1));
    const auto rows_of = [&](const std::string& rule) {
      return second.engine->admin().usage({.rule = rule}, net.now, net.wall()).value().rows.size();
    };
    CHECK(rows_of(net.rules.rules[0].name) == 1);
    CHECK(rows_of("teams") == 0);
  }

  TEST_CASE("a suggestion takes the names of its largest callers from the roster") {
    Billing net(Calendar{.period = Period::day});
    auto& first = net.add();
    auto& second = net.add();
    net.settle();
    net.jump_to(net.period_end_s() + 100);
    net.ask(first, "alice", 40);
    net.pass(std::chrono::seconds(3));
    first.engine.reset();
    net.jump_to(net.period_end_s() + 100);
    net.pass(std::chrono::seconds(3));
    const auto all = second.engine->admin().suggest({.rule = "per-principal"}, net.now, net.wall(), second);
    CHECK(all.at(0).largest.at(0).principal == "principal=alice");
  }
}

}  // namespace starling
