#include "usage/lease.hpp"

#include <doctest/doctest.h>

#include <string>

#include "base/random.hpp"

namespace starling {
namespace {

Lease drawn(Random& random) {
  Lease lease{.lender = OriginId{random.next() | 1},
              .number = random.below(std::uint64_t{1} << 48),
              .taken_s = random.below(std::uint64_t{1} << 40),
              .lease_s = static_cast<std::uint32_t>(1 + random.below(lease_s_max)),
              .has_slots = random.chance(0.5),
              .budgets = {}};
  for (std::uint64_t i = random.below(Lease::budgets_max + 1); i > 0; --i) {
    LeasedBudget& budget = lease.budgets.emplace_back();
    budget = {.rule = random.next(),
              .caller = random.next(),
              .lease_s = static_cast<std::uint32_t>(1 + random.below(lease_s_max)),
              .unit = static_cast<LimitUnit>(random.below(limit_unit_names.size()))};
    for (std::uint64_t j = random.below(limits_per_rule_max + 1); j > 0; --j)
      budget.add({.requests = random.below(limit_requests_max + 1),
                  .window_s = static_cast<std::uint32_t>(1 + random.below(std::uint64_t{366} * 86400))});
  }
  return lease;
}

bool same(const Lease& a, const Lease& b) {
  if (a.lender != b.lender || a.number != b.number || a.taken_s != b.taken_s || a.lease_s != b.lease_s ||
      a.has_slots != b.has_slots || a.budgets.size() != b.budgets.size())
    return false;
  for (std::size_t i = 0; i < a.budgets.size(); ++i) {
    const LeasedBudget& x = a.budgets[i];
    const LeasedBudget& y = b.budgets[i];
    if (x.rule != y.rule || x.caller != y.caller || x.lease_s != y.lease_s || x.unit != y.unit ||
        x.limits_count != y.limits_count || x.all_limits != y.all_limits)
      return false;
  }
  return true;
}

TEST_SUITE("usage.lease") {
  TEST_CASE("a lease is read as it was written, and no other text is one") {
    const KeyedHash hash("test");
    const KeyedHash other("other");
    Random random(1);
    for (int i = 0; i < 2000; ++i) {
      const Lease lease = drawn(random);
      std::string text;
      lease.write(hash, text);
      Lease read;
      REQUIRE(read.read(text, hash));
      CHECK(same(lease, read));
      CHECK(text.size() <= Lease::text_bytes_max);
      CHECK(text.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_") ==
            std::string::npos);
      CHECK_FALSE(read.read(text, other));
      CHECK_FALSE(read.read(std::string_view(text).substr(0, random.below(text.size())), hash));
      const std::size_t at = random.below(text.size() - 1);
      text[at] = text[at] == 'x' ? 'y' : 'x';
      CHECK_FALSE(read.read(text, hash));
    }
  }

  TEST_CASE("the lease of a usual call is short") {
    Lease lease{.lender = OriginId{1}, .number = 1, .taken_s = 1'800'000'000, .lease_s = 60, .budgets = {}};
    std::string text;
    lease.write(KeyedHash("test"), text);
    CHECK(text.size() == 39);
    lease.budgets.emplace_back().add({.requests = 100'000, .window_s = 60});
    lease.write(KeyedHash("test"), text);
    CHECK(text.size() == 80);
  }
}

}  // namespace
}  // namespace starling
