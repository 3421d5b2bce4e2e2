#include "discovery/name_lookup.hpp"

#include <doctest/doctest.h>

namespace starling {

TEST_SUITE("discovery.name_lookup") {
  TEST_CASE("the first full name with an address of either family settles both") {
    for (const auto& [found, other] : {std::pair{AF_INET, AF_INET6}, std::pair{AF_INET6, AF_INET}}) {
      NameLookup lookup(0, {"peers.near.", "peers.far."});
      lookup.on_answer(found, ARES_SUCCESS);
      CHECK_FALSE(lookup.go_on());
      CHECK_FALSE(lookup.is_settled());  // the other one may have addresses here too
      lookup.on_answer(other, ARES_ENODATA);
      CHECK_FALSE(lookup.go_on());
      CHECK(lookup.is_settled());
      CHECK_FALSE(lookup.is_unknown());
      CHECK(lookup.full_name() == "peers.near.");
    }
  }

  TEST_CASE("a name that is nowhere is looked for everywhere, and is unknown then") {
    NameLookup lookup(0, {"a.", "b.", "c."});
    for (const std::string name : {"a.", "b.", "c."}) {
      CHECK(lookup.full_name() == name);
      CHECK_FALSE(lookup.is_settled());
      lookup.on_answer(AF_INET6, name == "a." ? ARES_ENODATA : ARES_ENOTFOUND);
      CHECK_FALSE(lookup.go_on());  // some servers say so of AAAA alone
      lookup.on_answer(AF_INET, name == "a." ? ARES_ENODATA : ARES_ENOTFOUND);
      CHECK(lookup.go_on() == (name != "c."));
    }
    CHECK(lookup.is_settled());
    CHECK(lookup.is_unknown());
    CHECK(lookup.exists());
  }

  TEST_CASE("where there is no such name nobody waits for the answer about AAAA") {
    NameLookup lookup(0, {"a.", "b."});
    lookup.on_answer(AF_INET, ARES_ENOTFOUND);
    CHECK(lookup.go_on());
    lookup.on_answer(AF_INET, ARES_ENOTFOUND);
    CHECK_FALSE(lookup.go_on());
    CHECK(lookup.is_settled());
    CHECK(lookup.is_unknown());
    CHECK_FALSE(lookup.exists());
  }

  TEST_CASE("a failure ends the search: a later domain would name a stranger") {
    NameLookup lookup(0, {"a.", "b."});
    lookup.on_answer(AF_INET, ARES_ENODATA);
    lookup.on_answer(AF_INET6, ARES_ETIMEOUT);
    CHECK_FALSE(lookup.go_on());
    CHECK(lookup.is_settled());
    CHECK_FALSE(lookup.is_unknown());
  }
}

}  // namespace starling
