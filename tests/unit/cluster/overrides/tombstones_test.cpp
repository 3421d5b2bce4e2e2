#include "overrides/tombstones.hpp"

#include <doctest/doctest.h>

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/random.hpp"

namespace starling {
namespace {

/// A room for tombstones alone. The time of each is also its place.
class RoomOfTombstones {
 public:
  explicit RoomOfTombstones(std::size_t size) : size_(size) {}

  void add(const std::string& author, std::uint64_t at_ms) {
    if (authors_.contains(at_ms)) return;
    if (tombstones_.size() == size_) {
      const auto leaves = tombstones_.first_to_go_for(author, age_of(at_ms));
      if (!leaves) return;
      tombstones_.count(authors_.extract(*leaves).mapped(), age_of(*leaves), Counting::out);
    }
    tombstones_.count(author, age_of(at_ms), Counting::in);
    authors_[at_ms] = author;
  }

  const Tombstones& tombstones() const { return tombstones_; }
  std::set<std::uint64_t> kept() const {
    std::set<std::uint64_t> times;
    for (const auto& [at_ms, author] : authors_) times.insert(at_ms);
    return times;
  }

 private:
  static Tombstones::Age age_of(std::uint64_t at_ms) {
    return {Stamp{.wall_ms = at_ms, .origin = {}}, at_ms};
  }

  std::size_t size_;
  Tombstones tombstones_;
  std::map<std::uint64_t, std::string> authors_;
};

}  // namespace

TEST_SUITE("overrides.tombstones") {
  TEST_CASE("a list that ends many blocks does not displace the one that an operator has lifted") {
    RoomOfTombstones room(4);
    room.add("support", 1);
    for (std::uint64_t at_ms = 2; at_ms <= 100; ++at_ms) room.add("list", at_ms);
    CHECK(room.kept() == std::set<std::uint64_t>{1, 98, 99, 100});
    CHECK(room.tombstones().first_to_go() == 98);
  }

  TEST_CASE("among authors with equally many, the oldest goes") {
    RoomOfTombstones room(2);
    room.add("b", 2);
    room.add("c", 3);
    room.add("z", 4);
    room.add("a", 1);
    CHECK(room.kept() == std::set<std::uint64_t>{3, 4});
  }

  TEST_CASE("the same ones stay in whatever order, and however often, they arrive") {
    for (std::uint64_t seed = 1; seed <= 300; ++seed) {
      CAPTURE(seed);
      Random random(seed);
      std::vector<std::pair<std::string, std::uint64_t>> all;
      const std::uint64_t authors_count = 1 + random.below(8);
      for (std::uint64_t at_ms = 1; at_ms <= 30; ++at_ms)
        all.emplace_back(std::to_string(random.below(authors_count)), at_ms);

      const std::size_t size = 1 + random.below(12);
      RoomOfTombstones in_order(size);
      for (const auto& [author, at_ms] : all) in_order.add(author, at_ms);

      RoomOfTombstones shuffled(size);
      for (int round = 0; round < 2; ++round) {
        for (std::size_t i = all.size(); i > 1; --i) std::swap(all[i - 1], all[random.below(i)]);
        for (const auto& [author, at_ms] : all) shuffled.add(author, at_ms);
        REQUIRE(shuffled.kept() == in_order.kept());
      }
    }
  }
}

}  // namespace starling
