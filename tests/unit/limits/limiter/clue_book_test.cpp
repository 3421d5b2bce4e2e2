#include "limiter/clue_book.hpp"

#include <doctest/doctest.h>

namespace starling {

TEST_SUITE("limiter.clue_book") {
  TEST_CASE("a flood of short clues does not displace a long one") {
    ClueBook book(8);
    book.add({1, 11, 900}, ClueBook::Source::here);
    for (std::uint64_t i = 2; i <= 100; ++i) book.add({i, i, 5}, ClueBook::Source::here);
    CHECK(book.find(1) != nullptr);
    CHECK(book.find(2) == nullptr);
    CHECK(book.find(100) != nullptr);
  }

  TEST_CASE("a flood of long clues leaves another rule its reserve, which its old clues do not use up") {
    ClueBook book(800);
    std::uint64_t invented = 1'000'000;
    const auto flood = [&] {
      for (int i = 0; i < 2000; ++i) book.add({++invented, 1, 9000, RuleTag{7}}, ClueBook::Source::here);
    };
    for (std::uint32_t hour = 1; hour <= 5; ++hour) {
      flood();
      const std::uint64_t first = std::uint64_t{100} * hour;
      for (std::uint64_t i = first; i < first + 100; ++i)
        book.add({i, i, 10 * hour, RuleTag{8}}, ClueBook::Source::here);
      flood();
      for (std::uint64_t i = first; i < first + 100; ++i) REQUIRE(book.find(i) != nullptr);
      book.on_time(std::uint64_t{10} * hour);
    }
  }

  TEST_CASE("a clue that is renewed takes from the reserve of its rule only once") {
    ClueBook book(800);
    for (std::uint32_t until_s = 10; until_s <= 50; until_s += 10)
      for (std::uint64_t i = 1; i <= 100; ++i) book.add({i, i, until_s, RuleTag{8}}, ClueBook::Source::here);
    for (std::uint64_t i = 1000; i < 3000; ++i) book.add({i, 1, 9000, RuleTag{7}}, ClueBook::Source::here);
    for (std::uint64_t i = 1; i <= 100; ++i) REQUIRE(book.find(i) != nullptr);
  }

  TEST_CASE("a clue is news only if it lasts longer, and the order does not change the digest") {
    ClueBook book(8);
    ClueBook other(8);
    for (const std::uint32_t until_s : {5U, 5U, 6U}) book.add({1, 11, until_s}, ClueBook::Source::here);
    for (const std::uint32_t until_s : {6U, 5U}) other.add({1, 11, until_s}, ClueBook::Source::pushed);
    CHECK(book.digest() == other.digest());
    std::vector<Clue> read;
    const auto keep = [&](const Clue& clue, ClueBook::Source) {
      read.push_back(clue);
      return true;
    };
    CHECK(book.read(0, 99, keep) == 2);
    CHECK(book.read(~std::uint64_t{0}, 99, keep) == 2);
    CHECK(read == std::vector<Clue>{{1, 11, 6}});
  }

  TEST_CASE("copies of equal age make no news in a full book") {
    ClueBook book(8);
    for (std::uint64_t i = 1; i <= 100; ++i) book.add({i, i, 5}, ClueBook::Source::copied);
    CHECK(book.end() == 8);
  }
}

}  // namespace starling
