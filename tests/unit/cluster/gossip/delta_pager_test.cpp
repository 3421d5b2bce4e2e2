#include "gossip/delta_pager.hpp"

#include <doctest/doctest.h>

#include <set>

#include "fake_store.hpp"

namespace starling {
namespace {

constexpr OriginIndex some_origin{1};

struct PagerFixture {
  PublishLog log;
  FakeStore store;
  DeltaPager pager{store};
  wire::Delta out;

  void publish(std::uint32_t count) {
    for (std::uint32_t i = 0; i < count; ++i) log.move(CounterRow{i}, Version{}, Version{i + 1});
  }
};

}  // namespace

TEST_SUITE("gossip.delta_pager") {
  TEST_CASE("pages cover every version once, claim what they carry, and end at the newest") {
    PagerFixture f;
    f.publish(500);
    Version from{};
    std::set<std::uint64_t> seen;
    int pages = 0;
    while (from < Version{600}) {
      f.pager.fill_page(f.log, some_origin, from, Version{600}, f.out);
      REQUIRE(f.out.from == from);
      REQUIRE(f.out.to > from);
      for (const wire::DeltaEntry& entry : f.out.entries) {
        CHECK(entry.version > f.out.from);
        CHECK(entry.version <= f.out.to);
        CHECK(seen.insert(entry.version.value).second);
      }
      from = f.out.to;
      ++pages;
    }
    CHECK(seen.size() == 500);
    CHECK(pages <= 500 / 55 + 1);
    CHECK(f.out.to == Version{600});
  }

  TEST_CASE("a page never claims beyond its bound") {
    PagerFixture f;
    f.publish(50);
    f.pager.fill_page(f.log, some_origin, Version{10}, Version{20}, f.out);
    CHECK(f.out.entries.size() == 10);
    CHECK(f.out.to == Version{20});
  }

  TEST_CASE("newest: room left repeats what is not acked, and the claim reaches down to it") {
    PagerFixture f;
    f.publish(100);
    REQUIRE(f.pager.fill_newest(f.log, some_origin,
                                {.from_min = Version{95}, .sent = Version{99}, .to = Version{100}}, f.out));
    CHECK(f.out.from == Version{95});
    CHECK(f.out.to == Version{100});
    CHECK(f.out.entries.size() == 5);
  }

  TEST_CASE("newest: repeats are bounded, and the claim stops where they do") {
    PagerFixture f;
    f.publish(100);
    REQUIRE(f.pager.fill_newest(f.log, some_origin,
                                {.from_min = Version{0}, .sent = Version{99}, .to = Version{100}}, f.out));
    CHECK(f.out.entries.size() == 17);
    CHECK(f.out.from == Version{83});
    CHECK(f.out.entries.front().version == Version{84});
  }

  TEST_CASE("newest: more news than one packet holds is refused, to be paged") {
    PagerFixture f;
    f.publish(200);
    CHECK_FALSE(f.pager.fill_newest(f.log, some_origin,
                                    {.from_min = Version{0}, .sent = Version{0}, .to = Version{200}}, f.out));
  }

  TEST_CASE("when everything has expired, an empty delta still claims") {
    PagerFixture f;
    REQUIRE(f.pager.fill_newest(f.log, some_origin,
                                {.from_min = Version{3}, .sent = Version{3}, .to = Version{9}}, f.out));
    CHECK(f.out.entries.empty());
    CHECK(f.out.from == Version{3});
    CHECK(f.out.to == Version{9});
  }
}

}  // namespace starling
