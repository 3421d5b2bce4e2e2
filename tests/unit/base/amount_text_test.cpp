#include "base/amount_text.hpp"

#include <doctest/doctest.h>

#include <string>

namespace starling {

TEST_SUITE("base.amount_text") {
  TEST_CASE("a whole amount may have decimals, an exponent and a multiple") {
    for (const char* text : {"1200000", "01200000", "1200000.0", "1.2e6", "1.2E+06", "1.2e 6", "12000000e-1",
                             "1200k", "1200K", "1.2M", "1.2 M", "0.0012G"})
      CHECK_MESSAGE(parse_amount(text, LimitUnit::tokens) == 1'200'000, std::string(text));
    CHECK(parse_amount("0e99999999999999999999", LimitUnit::tokens) == 0);
    CHECK(parse_amount("12." + std::string(500, '0'), LimitUnit::tokens) == 12);
    CHECK(parse_amount("18446744073709551615", LimitUnit::tokens) == hits_max);
  }

  TEST_CASE("fractions, overflow and ambiguous texts are refused") {
    for (const char* text : {"",
                             "k",
                             "1.5",
                             "1e-1",
                             "1.",
                             ".5",
                             "1e",
                             "1e+",
                             "-1",
                             "+1",
                             " 1",
                             "1 ",
                             "1,000",
                             "0x10",
                             "2m",
                             "2B",
                             "10GB",
                             "$25",
                             "nan",
                             "inf",
                             "18446744073709551616",
                             "1e20",
                             "1e99999999999999999999",
                             "1.000000000000000000000000000000000001"})
      CHECK_MESSAGE(!parse_amount(text, LimitUnit::tokens), std::string(text));
  }

  TEST_CASE("bytes have decimal and binary multiples, and bits are no bytes") {
    for (const char* text : {"10GB", "10 GB", "10gb", "10G", "0.01TB"})
      CHECK(parse_amount(text, LimitUnit::bytes) == 10'000'000'000);
    CHECK(parse_amount("1.5GiB", LimitUnit::bytes) == 1'610'612'736);
    CHECK_FALSE(parse_amount("10Gb", LimitUnit::bytes));
    CHECK_FALSE(parse_amount(std::string(60, '9') + "TiB", LimitUnit::bytes));
  }

  TEST_CASE("money is exact to the millionth, and a rest is rounded up") {
    CHECK(parse_amount("7e-2", LimitUnit::usd) == 70'000);
    CHECK(parse_amount("7.4e-06", LimitUnit::usd) == 8);
    CHECK(parse_amount("1e-99999999999999999999", LimitUnit::usd) == 1);
    CHECK(parse_amount("1.000000000000000000000000000000000001", LimitUnit::usd) == 1'000'001);
    CHECK(parse_amount("2M", LimitUnit::krw) == 2'000'000'000'000);
    CHECK_FALSE(parse_amount("2e13", LimitUnit::usd));
    for (Hits hits = 1; hits < hits_max / 8; hits = 7 * hits + 3)
      CHECK(parse_amount(format_amount(hits, LimitUnit::eur), LimitUnit::eur) == hits);
  }

  TEST_CASE("money may have the sign of its own currency") {
    CHECK(parse_amount("$25", LimitUnit::usd) == 25'000'000);
    CHECK(parse_amount("\u20AC25", LimitUnit::eur) == 25'000'000);
    CHECK_FALSE(parse_amount("$25", LimitUnit::eur));
  }

  TEST_CASE("units are read in any case") {
    CHECK(parse_unit("USD") == LimitUnit::usd);
    CHECK(parse_unit("Tokens") == LimitUnit::tokens);
    CHECK_FALSE(parse_unit("us"));
  }
}

}  // namespace starling
