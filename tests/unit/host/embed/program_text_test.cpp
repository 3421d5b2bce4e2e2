/// Messages that were written for the command line, as a program's owner reads them.
#include "embed/program_text.hpp"

#include <doctest/doctest.h>

namespace starling::embed {

TEST_SUITE("embed.program_text") {
  TEST_CASE("settings lose their dashes wherever they stand") {
    CHECK(program_text("--sync-port: taken; choose another --sync-port or --bind") ==
          "sync-port: taken; choose another sync-port or bind");
    CHECK(program_text("keys (--key-file), `--cluster`") == "keys (key-file), `cluster`");
  }

  TEST_CASE("files and the status are named as in the headers") {
    CHECK(program_text("check the path given by --config or STARLING_CONFIG") ==
          "check the path given by rules_path");
    CHECK(program_text("refused: `starling status` says why") == "refused: `Node::status()` says why");
  }

  TEST_CASE("other dashes stay") {
    for (const char* text : {"", "-", "--", "a--b", "---x", "a -- b", "fd00::1", "--7"})
      CHECK(program_text(text) == text);
  }
}

}  // namespace starling::embed
