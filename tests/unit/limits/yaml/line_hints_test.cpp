#include "yaml/line_hints.hpp"

#include <doctest/doctest.h>

#include <string>

namespace starling {
namespace {

std::string hint(std::string_view line) {
  return YamlLines(line).hint({.place = {.line = 1, .column = 1}, .message = "expected a map"});
}

}  // namespace

TEST_SUITE("yaml.line_hints") {
  TEST_CASE("lines end with LF or CRLF, and the first begins after a byte order mark") {
    const YamlLines lines(
        "\xEF\xBB\xBF"
        "a\r\nb\n\nc");
    CHECK(lines.line(1) == "a");
    CHECK(lines.line(2) == "b");
    CHECK(lines.line(3).empty());
    CHECK(lines.line(4) == "c");
    CHECK(lines.line(0).empty());
    CHECK(lines.line(5).empty());
  }

  TEST_CASE("columns count characters, as editors do") {
    const YamlLines lines("größe: x\n");
    CHECK(lines.column({.line = 1, .column = 10}) == 8);
    CHECK(lines.column({.line = 1, .column = 1}) == 1);
    CHECK(lines.column({.line = 1, .column = 100}) == 98);
    CHECK(lines.column({.line = 9, .column = 3}) == 3);
    CHECK(lines.column({}) == 0);
  }

  TEST_CASE("a tab, an odd space or quote and a bare star are seen") {
    CHECK(hint("\tname: a") == "; column 1 has a tab, and YAML allows only spaces there");
    CHECK(hint("  \tname: a").find("column 3 has a tab") != std::string::npos);
    CHECK(hint("größe:\u00a0a").find("column 7 has a no-break space (U+00A0)") != std::string::npos);
    CHECK(hint("a: “b”").find("column 4 has a typographic quote (U+201C)") != std::string::npos);
    for (const char* bare :
         {"match: {principal: *}", "- *", "ignoring: [*]", "principal: *a", "a: {b: c, d: *}"}) {
      CAPTURE(bare);
      CHECK(hint(bare).find("has a `*` without quotes: write \"*\"") != std::string::npos);
    }
  }

  TEST_CASE("ordinary lines have no hint, nor have comments") {
    for (const char* line : {"", "name: a", "match: {principal: \"*\"}", "path: /a*", "a: 2 * 3",
                             "a: b  # “c”\t", "name: 山田　太郎"}) {
      CAPTURE(line);
      CHECK(hint(line).empty());
    }
  }

  TEST_CASE("templates, code fences and numbers with a comma are recognised") {
    CHECK(hint("  requests: {{ .Values.limit }}").find("template") != std::string::npos);
    CHECK(hint("name: ${{ env \"STAGE\" }}").empty());
    CHECK(hint("```yaml").find("code fence") != std::string::npos);
    CHECK(hint("{requests: 10,000, per: 1m}").find("without a comma") != std::string::npos);
    CHECK(hint("a: [10,100]").empty());
    CHECK(hint("{a: 10, b: 1000,5}") == "; write decimals with a point instead of a comma, such as 25.50");
    CHECK(hint("{a: 10, b: 1000,c: [1,5]}").empty());
  }

  TEST_CASE("if the text is no YAML, the cause can be in an earlier line") {
    const YamlLines lines("domain:\u00a0gateway\nrules:\n- a\n");
    const Place place{.line = 2, .column = 6};
    CHECK(lines.hint({place, std::string(yaml_syntax_error) + "illegal map value"}) ==
          "; look at line 1: column 8 has a no-break space (U+00A0), and YAML knows only ordinary spaces and "
          "quotes");
    CHECK(lines.hint({place, "expected a map"}).empty());
  }
}

}  // namespace starling
