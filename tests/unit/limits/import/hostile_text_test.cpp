/// Imports random texts: each is read or refused, and nothing worse happens.
#include <doctest/doctest.h>

#include <string>
#include <string_view>
#include <vector>

#include "base/random.hpp"
#include "import/import.hpp"

namespace starling {

TEST_SUITE("import.hostile_text") {
  TEST_CASE("every importer reads or refuses random text, and does nothing worse") {
    Random random(11);
    const std::vector<std::string_view> words{"domain: d\n",
                                              "descriptors:\n",
                                              "  - ",
                                              "key: a",
                                              "\n",
                                              "rate_limit: ",
                                              "{",
                                              "}",
                                              "[",
                                              "]",
                                              ", ",
                                              ": ",
                                              "value: ",
                                              "x*",
                                              "unit: ",
                                              "second",
                                              "rateLimit:\n",
                                              "  capacity: 5\n",
                                              "enforcing: ",
                                              "plugins:\n",
                                              "config: ",
                                              "name: ",
                                              "rate-limiting",
                                              "minute: 5",
                                              "services:\n",
                                              "_format_version: x\n",
                                              "- ",
                                              "*a",
                                              "&a ",
                                              "\"",
                                              "---\n",
                                              "null"};
    int read = 0;
    for (int i = 0; i < 6000; ++i) {
      std::string text;
      for (std::uint64_t left = 1 + random.below(25); left > 0; --left)
        text += words[random.below(words.size())];
      for (const ImportFrom from : {ImportFrom::envoy, ImportFrom::spinnaker, ImportFrom::kong}) {
        const auto imported = import_rules(from, text);
        if (imported)
          ++read;
        else
          CHECK_FALSE(imported.error().empty());
      }
    }
    CHECK(read > 10);
  }
}

}  // namespace starling
