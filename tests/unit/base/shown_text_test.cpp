#include "base/shown_text.hpp"

#include <doctest/doctest.h>

namespace starling {
namespace {

TEST_SUITE("base.shown_text") {
  TEST_CASE("letters of every script are shown as they are") {
    CHECK(shown("principal = alice@example.com ~!") == "principal = alice@example.com ~!");
    CHECK(in_quotes("Größe 山田") == "\"Größe 山田\"");
    CHECK(in_quotes("") == "\"\"");
  }

  TEST_CASE("nothing that a terminal would obey, or that breaks the line, gets through") {
    CHECK(shown(std::string_view("a\0b\n\r\t\x1b[31m\x7f\x9b", 13)) ==
          "a\\u0000b\\n\\r\\t\\u001b[31m\\u007f\\x9b");
    CHECK(shown("a\u00a0b\u202ec") == "a\\u00a0b\\u202ec");
  }

  TEST_CASE("long text is cut to its bound and says so") {
    CHECK(shown(std::string(shown_bytes_max, 'x')) == std::string(shown_bytes_max, 'x'));
    CHECK(shown(std::string(shown_bytes_max + 1, 'x')) == std::string(shown_bytes_max, 'x') + "...");
    CHECK(in_quotes(std::string(1'000'000, 'x')).size() == shown_bytes_max + 5);
    CHECK(shown(std::string(shown_bytes_max, '\xff')).size() == 2 * shown_bytes_max + 3);
    std::string wide;
    while (wide.size() <= shown_bytes_max) wide += "山";
    CHECK(shown(wide) == wide.substr(0, shown_bytes_max / 3 * 3) + "...");  // not within a character
  }
}

}  // namespace
}  // namespace starling
