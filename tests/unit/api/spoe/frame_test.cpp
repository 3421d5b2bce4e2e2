#include "spoe/frame.hpp"

#include <doctest/doctest.h>

#include <string>

using namespace starling;
using namespace starling::spoe;

TEST_SUITE("spoe.frame") {
  TEST_CASE("a number grows by a byte where the specification says, and is read back") {
    const auto bytes_of = [](std::uint64_t number) {
      TextBuffer out;
      append_varint(out, number);
      CHECK(FrameReader(out.view()).varint() == number);
      return out.size();
    };
    std::size_t bytes = 1;
    for (const std::uint64_t first : {240ULL, 2'288ULL, 264'432ULL, 33'818'864ULL, 4'328'786'160ULL}) {
      CHECK(bytes_of(first - 1) == bytes);
      CHECK(bytes_of(first) == ++bytes);
    }
    CHECK(bytes_of(UINT64_MAX) == 10);
  }

  TEST_CASE("a value that is cut off, endless or of an unknown type fails") {
    for (const std::string& bytes : {std::string(), std::string("\x08\x03xy"), std::string("\x06xyz"),
                                     std::string("\x0a"), "\x04" + std::string(20, '\xff') + "\1"}) {
      FrameReader reader(bytes);
      CHECK(reader.value().type == ValueType::null);
      CHECK(reader.failed());
      CHECK(reader.at_end());
    }
  }
}
