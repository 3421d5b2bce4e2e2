#include "base/utc_text.hpp"

#include <doctest/doctest.h>

using namespace starling;

TEST_SUITE("base.utc_text") {
  TEST_CASE("dates are RFC 9110's IMF-fixdate") {
    CHECK(http_date(784'111'777) == "Sun, 06 Nov 1994 08:49:37 GMT");  // the RFC's own example
    CHECK(http_date(0) == "Thu, 01 Jan 1970 00:00:00 GMT");
    CHECK(http_date(951'782'399) == "Mon, 28 Feb 2000 23:59:59 GMT");
    CHECK(http_date(951'782'400) == "Tue, 29 Feb 2000 00:00:00 GMT");
    CHECK(http_date(4'294'967'296) == "Sun, 07 Feb 2106 06:28:16 GMT");
  }

  TEST_CASE("years of more than four digits are not written") {
    CHECK(http_date(253'402'300'799) == "Fri, 31 Dec 9999 23:59:59 GMT");
    CHECK(http_date(253'402'300'800) == "Fri, 31 Dec 9999 23:59:59 GMT");
    CHECK(http_date(~std::uint64_t{0}) == "Fri, 31 Dec 9999 23:59:59 GMT");
  }

  TEST_CASE("other times are those of RFC 3339") {
    CHECK(utc_text(784'111'777) == "1994-11-06T08:49:37Z");
  }
}
