#include "rules_file/pattern_advice.hpp"

#include <doctest/doctest.h>

#include <array>

#include "config_texts.hpp"

namespace starling {
namespace {

TEST_SUITE("rules_file.pattern_advice") {
  TEST_CASE("the syntax of other routers gets a warning with the right form") {
    for (const auto& each :
         std::vector<std::array<std::string, 3>>{{"path", "/api/.*", "write \"/api/*\""},
                                                 {"path", "^/ui/.*$", "write \"/ui/*\""},
                                                 {"path", "/a/[^/]+/b", "write \"/a/*/b\""},
                                                 {"path", "/product/{id}", "write \"/product/*\""},
                                                 {"path", "/users/:id/x", "write \"/users/*/x\""},
                                                 {"method", "POST|PUT", "[POST, PUT]"},
                                                 {"method", "POST, PUT", "the list [POST, PUT]"},
                                                 {"method", "post", "write POST"},
                                                 {"method", "!OPTIONS", "list the methods"}}) {
      const auto warnings = warnings_of(
          fmt::format("rules: [{{name: a, match: {{{}: '{}'}}, by: [], limits: [{{requests: 1, per: 1s}}]}}]",
                      each[0], each[1]));
      REQUIRE(warnings.size() == 1);
      CHECK_MESSAGE(warnings[0].find(each[2]) != std::string::npos, warnings[0]);
    }
  }

  TEST_CASE("ordinary values get none") {
    for (const char* text : {"auth0|42", "10.0.*", "/.well-known/*", "/v1/models:list", "/", "", "/index.*"})
      CHECK(pattern_advice(Matcher::read("path", text)) == "");
    CHECK(pattern_advice(Matcher::read("route", "/product/{id}")) == "");
  }

  TEST_CASE("several addresses in one text get a warning, in a rule and in an override") {
    for (const char* text :
         {"10.0.0.0/8,172.16.0.0/12", "192.0.2.1, 192.0.2.2", "192.0.2.1-192.0.2.9", "2001:db8::/32 ::1"}) {
      const auto warnings =
          warnings_of(fmt::format("rules: [{{name: a, match: {{client_ip: '{0}'}}, at_once: 1}},"
                                  " {{name: b, match: {{ip: '*'}}, at_once: 1, overrides: [{{match: {{ip: "
                                  "'{0}'}}, unlimited: true}}]}}]",
                                  text));
      CAPTURE(text);
      REQUIRE(warnings.size() == 2);
      for (const std::string& warning : warnings)
        CHECK_MESSAGE(warning.find("is one text, and matches no address; write a list") != std::string::npos,
                      warning);
    }
  }

  TEST_CASE("a text that only looks like a list gets none under other keys") {
    for (const char* match :
         {"version: 1.2.3.4-1", "auth_method: 'pwd,otp'", "forwarded_for: '192.0.2.1, 10.0.0.1'",
          "client_ip: [10.0.0.0/8, 172.16.0.0/12]", "method: [POST, PUT]"}) {
      CAPTURE(match);
      CHECK(warnings_of(fmt::format("rules: [{{name: a, match: {{{}}}, at_once: 1}}]", match)).empty());
    }
  }

  TEST_CASE("JSON may write a character as two escapes") {
    const auto with_name = [](const std::string& name) {
      return R"({"rules": [{"name": ")" + name + R"(", "match": {}, "at_once": 1}]})";
    };
    CHECK(only_rule(with_name(R"(\ud83d\ude80 \\ud83d)")).name == "\xF0\x9F\x9A\x80 \\ud83d");
    CHECK(errors_of(with_name(R"(\ud83d\ude80 \ud83d)")).size() == 1);
  }
}

}  // namespace
}  // namespace starling
