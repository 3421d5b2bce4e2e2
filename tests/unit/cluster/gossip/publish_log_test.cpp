#include "gossip/publish_log.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <vector>

#include "base/random.hpp"

namespace starling {
namespace {

CounterRow c(std::uint32_t value) {
  return CounterRow{value};
}
Version v(std::uint64_t value) {
  return Version{value};
}

using Places = std::vector<std::pair<std::uint64_t, std::uint32_t>>;

Places ascending(const PublishLog& log, Version after = {}, std::size_t count_max = 1'000'000) {
  Places places;
  log.ascend(after, [&](Version version, CounterRow counter) {
    places.emplace_back(version.value, counter.value);
    return places.size() < count_max;
  });
  return places;
}

Places descending(const PublishLog& log, Version above) {
  Places places;
  log.descend(above, [&](Version version, CounterRow counter) {
    places.emplace_back(version.value, counter.value);
    return true;
  });
  std::reverse(places.begin(), places.end());
  return places;
}

/// The same as a plain map.
struct Model {
  std::map<std::uint64_t, std::uint32_t> by_version;
  std::map<std::uint32_t, std::uint64_t> stands;

  void move(std::uint32_t counter, std::uint64_t version) {
    remove(counter);
    by_version[version] = counter;
    stands[counter] = version;
  }
  void remove(std::uint32_t counter) {
    if (stands.contains(counter)) by_version.erase(stands[counter]);
    stands.erase(counter);
  }
  std::uint64_t version(std::uint32_t counter) const {
    return stands.contains(counter) ? stands.at(counter) : 0;
  }
  Places after(std::uint64_t version) const { return {by_version.upper_bound(version), by_version.end()}; }
};

}  // namespace

TEST_SUITE("gossip.publish_log") {
  TEST_CASE("an empty log says so, and walks over nothing") {
    const PublishLog log;
    CHECK(log.empty());
    CHECK(log.newest() == v(0));
    CHECK(ascending(log).empty());
    CHECK(descending(log, v(0)).empty());
    CHECK(log.hash_above(v(0)) == 0);
  }

  TEST_CASE("a counter stands once, at its newest version") {
    PublishLog log;
    log.move(c(0), v(0), v(1));
    log.move(c(1), v(0), v(2));
    log.move(c(0), v(1), v(3));
    CHECK(ascending(log) == Places{{2, 1}, {3, 0}});
    CHECK(log.size() == 2);
    CHECK(log.newest() == v(3));
  }

  TEST_CASE("of two at one version the later one stands there, and the other is here all the same") {
    PublishLog log;
    log.move(c(5), v(0), v(9));
    log.move(c(6), v(0), v(9));
    CHECK(ascending(log) == Places{{9, 6}});
    CHECK(log.size() == 2);
    log.remove(c(5), v(9));
    CHECK(ascending(log) == Places{{9, 6}});
    CHECK(log.size() == 1);
    log.move(c(7), v(0), v(9));
    log.remove(c(7), v(9));
    CHECK(ascending(log).empty());
    CHECK_FALSE(log.empty());
    log.move(c(6), v(9), v(10));
    CHECK(ascending(log) == Places{{10, 6}});
    log.remove(c(6), v(10));
    CHECK(log.empty());
    CHECK(log.newest() == v(0));
    log.remove(c(1), v(0));  // never told: it is not here
    CHECK(log.empty());
  }

  TEST_CASE("versions in any order, near and far: the log agrees with a plain map") {
    for (std::uint64_t seed = 1; seed <= 120; ++seed) {
      CAPTURE(seed);
      Random random(seed);
      PublishLog log;
      Model model;
      const std::uint64_t spread = std::uint64_t{1} << (6 + seed % 8);
      const std::uint32_t counters = 1 + static_cast<std::uint32_t>(random.below(300));
      std::uint64_t newest = 0;
      for (int step = 0; step < 3000; ++step) {
        const auto counter = static_cast<std::uint32_t>(random.below(counters));
        if (random.chance(step / 500 % 2 == 0 ? 0.05 : 0.6)) {
          log.remove(c(counter), v(model.version(counter)));
          model.remove(counter);
        } else {
          const bool is_late = random.chance(0.1);
          const std::uint64_t version =
              is_late ? 1 + random.below(newest + 1) : newest + 1 + random.below(spread) / 8;
          if (model.by_version.contains(version) || version <= model.version(counter)) continue;
          newest = std::max(newest, version);
          log.move(c(counter), v(model.version(counter)), v(version));
          model.move(counter, version);
        }
        REQUIRE(log.size() == model.by_version.size());
        REQUIRE(log.newest().value == (model.by_version.empty() ? 0 : model.by_version.rbegin()->first));
        if (step % 20 != 0) continue;
        const std::uint64_t from = random.below(newest + 100);
        REQUIRE(ascending(log, v(from)) == model.after(from));
        REQUIRE(descending(log, v(from)) == model.after(from));
        const Places all = model.after(from);
        REQUIRE(ascending(log, v(from), 1) == Places(all.begin(), all.begin() + (all.empty() ? 0 : 1)));
      }
    }
  }

  TEST_CASE("the highest versions there are have their place") {
    PublishLog log;
    log.move(c(1), v(0), v(1));
    log.move(c(2), v(0), version_max);
    CHECK(ascending(log, v(1)) == Places{{version_max.value, 2}});
    CHECK(ascending(log, version_max).empty());
    CHECK(log.newest() == version_max);
  }

  TEST_CASE("the hash of what lies above depends on the set, not on the order it came in") {
    PublishLog a;
    PublishLog b;
    for (const std::uint64_t version : {3U, 9U, 7U}) a.move(c(1), v(0), v(version));
    for (const std::uint64_t version : {7U, 9U, 3U}) b.move(c(2), v(0), v(version));
    CHECK(a.hash_above(v(4)) == b.hash_above(v(4)));
    CHECK(a.hash_above(v(4)) != a.hash_above(v(2)));
    CHECK(a.hash_above(v(9)) == 0);
  }

  TEST_CASE("a hash that took a long walk is kept, and right whatever comes and goes") {
    Random random(5);
    PublishLog log;
    Model model;
    std::uint64_t version = 0;
    const auto move = [&](std::uint32_t counter) {
      log.move(c(counter), v(model.version(counter)), v(++version));
      model.move(counter, version);
    };
    const auto walked = [&](std::uint64_t above) {  // by a log that has no hash kept
      PublishLog bare;
      for (const auto& [each, counter] : model.after(above)) bare.move(c(counter), v(0), v(each));
      return bare.hash_above(v(above));
    };
    for (std::uint32_t i = 0; i < 1000; ++i) move(i);
    for (int step = 0; step < 1000; ++step) {
      const auto some = static_cast<std::uint32_t>(random.below(2000));
      if (random.below(3) == 0) {
        log.remove(c(some), v(model.version(some)));
        model.remove(some);
      } else {
        move(some);
      }
      for (const std::uint64_t above : {0U, 100U, 500U}) REQUIRE(log.hash_above(v(above)) == walked(above));
    }
  }
}

}  // namespace starling
