#include "yaml/odd_text.hpp"

#include <doctest/doctest.h>

#include <string>
#include <string_view>

namespace starling {
namespace {

YamlNode plain(std::string_view text) {
  return {Place{.line = 1, .column = 1}, text, false};
}

bool advises(const std::string& advice, std::string_view what) {
  CAPTURE(advice);
  return advice.find(what) != std::string::npos;
}

}  // namespace

TEST_SUITE("yaml.odd_text") {
  TEST_CASE("ordinary names of any script are as they are, and need no advice") {
    for (const std::string_view text :
         {"", "alice", "Müller", "山田　太郎", "Ελένη", "می‌خواهم", "👩‍💻", "a “b” c"}) {
      CAPTURE(text);
      CHECK(as_meant(plain(text)) == text);
      CHECK(advice_on(plain(text)).empty());
      CHECK(advice_on(text).empty());
    }
  }

  TEST_CASE("what looks like a space or a quote around a text is left out, and said") {
    CHECK(as_meant(plain("\u00a0principal")) == "principal");
    CHECK(as_meant(plain("alice\u200b \u202f")) == "alice");
    CHECK(as_meant(plain("“alice”")) == "alice");
    CHECK(as_meant(plain("«\u00a0alice\u00a0»")) == "alice");
    CHECK(advises(advice_on(plain("\u00a0principal")),
                  "read as \"principal\", without a no-break space (U+00A0)"));
    CHECK(advises(advice_on(plain("“alice”")), "a typographic quote (U+201C)"));
  }

  TEST_CASE("in ordinary quotes each character is meant") {
    const YamlNode quoted(Place{}, "\u00a0a", true);
    CHECK(as_meant(quoted) == "\u00a0a");
    CHECK(advises(advice_on(quoted), "has a no-break space (U+00A0), which is a part of it"));
  }

  TEST_CASE("a text of nothing else stays, so that an error can show it") {
    CHECK(as_meant(plain("\u00a0")) == "\u00a0");
    CHECK(as_meant(plain("“”")) == "“”");
    CHECK(as_meant(plain("“")) == "“");
  }

  TEST_CASE("invisible characters within a text are told") {
    CHECK(advises(advice_on("ali\u200bce"), "\"ali\\u200bce\" has a zero width space (U+200B)"));
    CHECK(advises(advice_on("“alice”"), "the typographic quotes are a part of"));
  }

  TEST_CASE("bytes of a code page are told with the letter that they were") {
    const std::string advice = advice_on("M\xfcller");
    CHECK(advises(advice, "the byte 0xfc (which is ü in Windows' code page 1252) in \"M\\xfcller\""));
    CHECK(as_meant(plain("M\xfcller")) == "M\xfcller");
    CHECK(advises(advice_on(plain("\xff\xfe")), "expected UTF-8"));
  }
}

}  // namespace starling
