#include "usage/bill.hpp"

#include <doctest/doctest.h>

#include <string>
#include <vector>

using namespace starling;

namespace {

constexpr Price model_x{.input = 2'500'000, .cached_input = 250'000, .output = 10'000'000};

PriceList some_prices() {
  PriceList list;
  ModelPrices& usd = list.by_currency[LimitUnit::usd];
  usd.add("x", {.price = model_x, .from = ""});
  usd.add("x*", {.price = {.input = 3'000'000, .cached_input = 0, .output = 0}, .from = ""});
  usd.add("x-mini*", {.price = {.input = 1'000'000, .cached_input = 0, .output = 0}, .from = ""});
  list.by_currency[LimitUnit::eur].add("*", {.price = model_x, .from = ""});
  return list;
}

/// "5 tokens, 13 usd", with "!" at the end if a price is missing.
std::string billed(const std::vector<CallCost>& costs, const TokenUsage& usage,
                   const std::vector<LimitUnit>& of_call) {
  LimitUnits units;
  for (const LimitUnit unit : of_call) units.set(static_cast<std::size_t>(unit));
  const Bill bill = bill_of(costs, usage, units, some_prices());
  std::string text;
  for (const CallCost& cost : bill.costs)
    text.append(text.empty() ? "" : ", ")
        .append(std::to_string(cost.hits))
        .append(" ")
        .append(cost.unit ? name(*cost.unit) : "hits");
  return bill.lacks_price ? text + "!" : text;
}

}  // namespace

TEST_SUITE("usage.bill") {
  using enum LimitUnit;

  TEST_CASE("each kind of token has its price, and the sum is rounded up once") {
    CHECK(money_for(1500, {.input = 1200, .cached = 1000, .output = 300}, model_x) == 3750);
    CHECK(money_for(1, {.input = 1, .cached = 1}, model_x) == 1);
    CHECK(money_for(3, {.input = 3, .cached = 2}, model_x) == 3);
  }

  TEST_CASE("a write to the cache costs as much as other input, unless it has a price") {
    const TokenUsage usage{.input = 1200, .cached = 1000, .output = 300, .cache_write = 100};
    CHECK(money_for(1500, usage, model_x) == 3750);
    Price dearer = model_x;
    dearer.cache_write = 3'500'000;
    CHECK(money_for(1500, usage, dearer) == 3850);
    ModelPrices prices;
    prices.add("a", {.price = dearer, .from = ""});
    prices.add("b", {.price = {.input = 3'000'000}, .from = ""});
    CHECK(prices.highest().of_cache_write() == 3'500'000);
  }

  TEST_CASE("tokens of no known kind cost the higher price") {
    CHECK(money_for(100, {}, model_x) == 1000);
    CHECK(money_for(110, {.input = 100}, model_x) == 350);
    CHECK(money_for(100, {}, {.input = 1'000'000}) == 100);
  }

  TEST_CASE("the largest numbers do not overflow") {
    constexpr Hits most = hits_per_request_max;
    CHECK(money_for(most, {.input = most, .output = most}, {.input = most, .output = most}) == most);
    CHECK(money_for(most, {.input = most}, {.input = 999'999}) == most - most / 1'000'000);
  }

  TEST_CASE("the exact name wins, then the longest beginning") {
    const auto of = [](const std::string& model) {
      return billed({{.unit = tokens, .hits = 10}}, {.input = 10, .model = model}, {tokens, usd});
    };
    CHECK(of("x") == "10 tokens, 25 usd");
    CHECK(of("x-large") == "10 tokens, 30 usd");
    CHECK(of("x-mini") == "10 tokens, 10 usd");
    CHECK(of("x-mini" + std::string(999, '2')) == "10 tokens, 10 usd");
  }

  TEST_CASE("an unknown model costs the highest price of each kind, unless a star or no token is there") {
    const std::vector<CallCost> costs{{.unit = tokens, .hits = 11}};
    CHECK(billed(costs, {.input = 10, .output = 1, .model = "y"}, {usd}) == "40 usd!");
    CHECK(billed(costs, {.input = 10, .output = 1}, {usd}) == "40 usd!");
    CHECK(billed(costs, {.input = 10, .output = 1}, {eur}) == "35 eur");
    CHECK(billed({{.unit = tokens, .hits = 0}}, {}, {tokens, usd}) == "0 tokens, 0 usd");
  }

  TEST_CASE("reported money, refunds, hits and calls without a limit in money stay as they are") {
    CHECK(billed({{.unit = tokens, .hits = 5}, {.unit = usd, .hits = 7}}, {}, {tokens, usd, eur}) ==
          "5 tokens, 7 usd, 50 eur");
    CHECK(billed({{.unit = tokens, .hits = 5, .is_refund = true}}, {}, {tokens, usd}) == "5 tokens");
    CHECK(billed({{.hits = 5}}, {}, {tokens, usd}) == "5 hits");
    CHECK(billed({{.unit = tokens, .hits = 5}}, {}, {tokens, gbp}) == "5 tokens");
  }
}
