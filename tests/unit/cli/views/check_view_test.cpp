#include "cli/views/check_view.hpp"

#include <doctest/doctest.h>

#include <string>

#include "../support.hpp"

namespace starling::cli {
namespace {

using testing::check_robust;
using testing::lines_of;

const Json check_document = Json::parse(R"({"allowed": false, "node": "n1", "limits": [
  {"rule": "login", "source": "rule", "hits": 1, "limit": 60, "window_s": 60, "window_id": 1, "used": 9,
   "remaining": 51, "reset_ms": 12000, "allowed": true, "denial": "none", "enforced": true, "counted": true},
  {"rule": "login", "source": "live", "hits": 1, "limit": 5, "window_s": 1, "window_id": 17, "used": 5,
   "remaining": 0, "reset_ms": 400, "allowed": false, "denial": "limit", "enforced": true, "counted": true,
   "decides": true}]})");

const Json counters_document = Json::parse(R"({"origin": "00000000000000aa", "counters": [
  {"rule": "login", "limit": 5, "window_s": 1, "window_id": 17, "total": 5, "components": [
    {"origin": "00000000000000aa", "hits": 4}, {"origin": "00000000000000bb", "hits": 1},
    {"origin": "00000000000000cc", "hits": 0}]}]})");
const Json shares_document = Json::parse(
    R"({"node": "n1", "peers": [{"name": "n2", "origin": "00000000000000bb", "state": "alive"}]})");

std::string text_with(std::string_view key, const Json& value) {
  Json document = check_document;
  document["limits"][1][std::string(key)] = value;
  return render_check(document, false);
}

}  // namespace

TEST_SUITE("cli.check_view") {
  TEST_CASE("the verdict, each limit that applied, and which one decided") {
    CHECK(render_check(check_document, false) ==
          "denied by n1\n"
          "   RULE   LIMIT      USED  REMAINING  RESET  VERDICT\n"
          "   login  60 per 1m  9     51         12s    allows\n"
          ">  login  5 per 1s   5     0          400ms  denies\n"
          "> marks the denying limit that decides the wait\n");
  }

  TEST_CASE("an allowed request marks the limit with the least remaining, but never an unlimited one") {
    Json document = check_document;
    document["allowed"] = true;
    document["limits"][1]["allowed"] = true;
    document["limits"][1].erase("decides");
    document["limits"][0]["unlimited"] = true;
    document["limits"][0]["remaining"] = 0;
    document["limits"][1]["remaining"] = 3;
    const auto lines = lines_of(render_check(document, false));
    CHECK(lines[2] == "   login  unlimited  -     -          -      allows");
    CHECK(lines[3].starts_with(">  login  5 per 1s"));
    CHECK(lines[4] == "> marks the limit with the least remaining");
  }

  TEST_CASE("the verdict says why a limit denies, or why a denial is not enforced") {
    CHECK(contains(text_with("denial", "share"), "denies: this part of the divided cluster"));
    CHECK(contains(text_with("denial", "held_back"), "denies: held back"));
    CHECK(contains(text_with("denial", "isolated"), "denies: `when_isolated: deny`, and a node cannot"));
    CHECK(contains(text_with("denial", "full"), "denies: the table of counters is full"));
    CHECK(contains(text_with("enforced", false), "would deny, but is in learning mode"));
    CHECK(contains(text_with("contradiction", true), "denies; the caller is in both lists"));
    Json document = check_document;
    document["limits"][0]["counted"] = false;
    CHECK(contains(render_check(document, false), "allows; not counted: the table of counters is full"));
    document["allowed"] = true;
    document["learned"] = true;
    CHECK(render_check(document, false)
              .starts_with("allowed by n1, only because the limit that would deny it is in learning mode\n"));
    document["failed"] = true;
    document["truncated"] = true;
    CHECK(render_check(document, false)
              .starts_with("allowed by n1, which failed to decide; more limits apply"));
  }

  TEST_CASE("wide: where each limit is set, and the hits that each node counted") {
    Json document = check_document;
    document["shares"] = shares_of(counters_document, shares_document);
    CHECK(render_check(document, true) ==
          "denied by n1\n"
          "   RULE   LIMIT      USED  REMAINING  RESET  HITS  FROM         VERDICT\n"
          "   login  60 per 1m  9     51         12s    1     the rule     allows\n"
          ">  login  5 per 1s   5     0          400ms  1     an override  denies\n"
          "> marks the denying limit that decides the wait\n"
          "\n"
          "RULE   LIMIT     COUNTED BY                             HITS  SHARE\n"
          "login  5 per 1s  n1                                     4     80.0 %\n"
          "login  5 per 1s  n2                                     1     20.0 %\n"
          "login  5 per 1s  unknown node, origin 00000000000000cc  0     0.0 %\n");
    document["shares"] = Json::array();
    CHECK(contains(render_check(document, true), "no node has counted hits"));
    document["limits"][0]["source"] = "override";
    document["limits"][1]["source"] = "request";
    CHECK(contains(render_check(document, true), "an override in the file"));
    CHECK(contains(render_check(document, true), "the request"));
  }

  TEST_CASE("a request that no rule matches says so") {
    CHECK(render_check(Json::parse(R"({"allowed": true, "node": "n1", "limits": []})"), false) ==
          "allowed by n1\nno rule matches this request\n");
  }

  TEST_CASE("a request counts as denied unless `allowed` is `true`") {
    for (const Json& allowed : {Json(), Json(1), Json("true"), Json(false)}) {
      Json document = check_document;
      document["allowed"] = allowed;
      CHECK(render_check(document, false).starts_with("denied by n1\n"));
    }
  }

  TEST_CASE("documents with missing members or wrong types are shown all the same") {
    Json document = check_document;
    document["shares"] = shares_of(counters_document, shares_document);
    check_robust(document, [](const Json& spoilt) { return render_check(spoilt, true); });
    check_robust(counters_document,
                 [](const Json& spoilt) { return shares_of(spoilt, shares_document).dump(); });
    check_robust(shares_document,
                 [](const Json& spoilt) { return shares_of(counters_document, spoilt).dump(); });
  }
}

}  // namespace starling::cli
