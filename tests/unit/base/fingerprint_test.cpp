#include "base/fingerprint.hpp"

#include <doctest/doctest.h>

namespace starling {

TEST_SUITE("base.fingerprint") {
  TEST_CASE("it is what OpenSSL computes, and is read as it is written") {
    CHECK(Fingerprint::of("Bearer sk-example").text() == "fp~80b6214f803a1b42");
    CHECK(Fingerprint::parse("fp~80b6214f803a1b42") == Fingerprint::of("Bearer sk-example"));
    CHECK(Fingerprint{1}.text() == "fp~0000000000000001");
  }

  TEST_CASE("a text that only begins like one is a fault") {
    for (const char* text : {"fp~", "fp~0123456789abcde", "fp~0123456789abcdef0", "fp~0123456789ABCDEF"}) {
      CHECK_FALSE(is_fingerprint(text));
      CHECK_FALSE(fingerprint_fault(text).empty());
    }
    CHECK(fingerprint_fault("alice").empty());
  }
}

}  // namespace starling
