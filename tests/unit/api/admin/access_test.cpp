#include "admin/access.hpp"

#include <doctest/doctest.h>

#include <string>
#include <vector>

namespace starling::admin {
namespace {

constexpr ClientUser here = ClientUser::own_or_root;
constexpr ClientUser elsewhere = ClientUser::remote;
const std::string token = "0123456789abcdef";

// ":0123456789abcdef" and "anybody:0123456789abcdef"
const std::string password = "Basic OjAxMjM0NTY3ODlhYmNkZWY=";
const std::string password_with_name = "Basic YW55Ym9keTowMTIzNDU2Nzg5YWJjZGVm";

using Headers = std::vector<http::Header>;

/// Empty if the client may.
std::string why_no_change(const Access& access, ClientUser user, const Headers& headers) {
  return access
      .refusal_to_change({.method = "PUT", .path = "/v1/overrides", .headers = headers, .user = user})
      .value_or("");
}

std::string why_no_reading(const Access& access, ClientUser user, const Headers& headers) {
  return access.refusal_to_read({.method = "GET", .path = "/v1/top", .headers = headers, .user = user})
      .value_or("");
}

bool may(const Access& access, ClientUser user, const Headers& headers) {
  const std::string refusal = why_no_change(access, user, headers);
  CHECK((refusal.empty() || refusal.starts_with("expected ")));
  return refusal.empty();
}

bool may_read(const Access& access, ClientUser user, const Headers& headers) {
  const std::string refusal = why_no_reading(access, user, headers);
  CHECK((refusal.empty() || refusal.starts_with("expected ")));
  return refusal.empty();
}

bool mentions(const std::string& text, std::string_view part) {
  return text.find(part) != std::string::npos;
}

}  // namespace

TEST_SUITE("admin.access") {
  TEST_CASE("without a token, only root and the node's user may read and change") {
    const Access access;
    for (const std::string host :
         {"127.0.0.1:9090", "[::1]:9090", "localhost:9090", "[::1]", "10.0.0.1", "[::ffff:127.0.0.1]:9090"}) {
      CHECK(may(access, here, {{"Host", host}}));
      CHECK(may_read(access, here, {{"Host", host}}));
    }
    CHECK(may(access, here, {}));
    for (const ClientUser user : {ClientUser::remote, ClientUser::untold, ClientUser::other})
      for (const std::string shown : {"", "Bearer ", "Bearer x", "Basic ", "Basic Og=="}) {
        CHECK_FALSE(may(access, user, {{"Host", "127.0.0.1"}, {"Authorization", shown}}));
        CHECK_FALSE(may_read(access, user, {{"Host", "127.0.0.1"}, {"Authorization", shown}}));
      }
  }

  TEST_CASE("the token as a browser's password allows reading, and no change") {
    const Access access(token);
    for (const ClientUser user : {here, elsewhere, ClientUser::other})
      for (const std::string& shown : {password, password_with_name}) {
        CHECK(may_read(access, user, {{"Host", "node.example"}, {"Authorization", shown}}));
        CHECK(mentions(why_no_change(access, user, {{"Authorization", shown}}), "allows only reading"));
      }
  }

  TEST_CASE("a password that is wrong, damaged or the user name is refused") {
    const Access access(token);
    // The token with a last X, without a colon, as the user name, cut short, and with a character too many.
    for (const std::string shown : {"Basic OjAxMjM0NTY3ODlhYmNkZVg=", "Basic MDEyMzQ1Njc4OWFiY2RlZg==",
                                    "Basic MDEyMzQ1Njc4OWFiY2RlZjo=", "Basic OjAxMjM0NTY3ODlhYmNkZW",
                                    "Basic OjAxMjM0NTY3ODlhYmNkZWY=!", "Basic", "Basic ="}) {
      CAPTURE(shown);
      CHECK(mentions(why_no_reading(access, elsewhere, {{"Authorization", shown}}), "found another value"));
    }
  }

  TEST_CASE("if the token is required, an operator still reads without it") {
    const Access access(token, Access::Local::needs_token);
    CHECK(may_read(access, here, {{"Host", "127.0.0.1"}}));
    CHECK(may_read(access, here, {{"Host", "127.0.0.1"}, {"Authorization", "Bearer of another node"}}));
    CHECK(mentions(why_no_change(access, here, {{"Host", "127.0.0.1"}}), "--admin-token-required"));
    CHECK(may(access, here, {{"Authorization", "Bearer " + token}}));
  }

  TEST_CASE("a command may name its node, but its header does not replace the right user") {
    const Access access;
    const Headers named{{"Host", "gw1:9090"}, {command_header, "1"}};
    CHECK(may(access, here, named));
    CHECK(may_read(access, here, named));
    CHECK_FALSE(may_read(access, ClientUser::other, named));
    CHECK_FALSE(may_read(access, elsewhere, named));
    CHECK_FALSE(may_read(access, here, {{"Host", "gw1:9090"}, {command_header, "1"}, {"Via", "1.1 p"}}));
  }

  TEST_CASE("each refusal has the remedy for its reader") {
    const Access with_token(token);
    const Headers command{{command_header, "1"}};
    CHECK(mentions(why_no_reading(with_token, ClientUser::other, command), "sudo"));
    CHECK(mentions(why_no_reading(with_token, ClientUser::other, command), "--token-file"));
    CHECK(mentions(why_no_reading(with_token, ClientUser::other, {}), "the token as the password"));
    CHECK(mentions(why_no_reading(with_token, elsewhere, command), "docker exec"));
    CHECK_FALSE(mentions(why_no_reading(with_token, elsewhere, command), "sudo"));
    CHECK(mentions(why_no_reading(with_token, ClientUser::untold, command), "the node's log"));
    CHECK(mentions(why_no_reading(Access(), elsewhere, {}), "start the node with --admin-token-file"));
  }

  TEST_CASE("with the token: from anywhere, by any name and through a proxy") {
    const Access access(token);
    const std::string shown = "Bearer " + token;
    CHECK(may(access, elsewhere, {{"Host", "node.example:9090"}, {"Authorization", shown}}));
    CHECK(may(access, elsewhere, {{"Host", "node.example"}, {"authorization", "bearer " + token}}));
    CHECK(may(access, here, {{"Host", "node.example"}, {"Via", "1.1 p"}, {"Authorization", shown}}));
    CHECK(may(access, here, {{"Host", "127.0.0.1"}}));
    CHECK_FALSE(may(access, elsewhere, {{"Host", "127.0.0.1"}}));
  }

  TEST_CASE("a wrong token is refused, wherever it comes from") {
    const Access access(token);
    for (const std::string wrong :
         {"", "Bearer", "Bearer ", "Bearer 0123456789abcdeX", "Bearer 0123456789abcde",
          "Bearer 0123456789abcdef0", "Basic 0123456789abcdef", "0123456789abcdef"}) {
      CAPTURE(wrong);
      CHECK_FALSE(may(access, elsewhere, {{"Host", "10.0.0.1"}, {"Authorization", wrong}}));
      CHECK_FALSE(may(access, here, {{"Host", "127.0.0.1"}, {"Authorization", wrong}}));
    }
  }

  TEST_CASE("two Authorization headers are refused, even if one is right") {
    const Access access(token);
    const std::string right = "Bearer " + token;
    for (const ClientUser from : {here, elsewhere}) {
      CHECK_FALSE(may(access, from,
                      {{"Host", "127.0.0.1"}, {"Authorization", right}, {"Authorization", "Bearer x"}}));
      CHECK_FALSE(
          may(access, from, {{"Host", "127.0.0.1"}, {"Authorization", "Basic x"}, {"authorization", right}}));
      CHECK_FALSE(
          may(access, from, {{"Host", "127.0.0.1"}, {"Authorization", right}, {"Authorization", right}}));
    }
  }

  TEST_CASE("a web page's own name for loopback does not make its requests local") {
    const Access access;
    for (const std::string host :
         {"evil.example:9090", "evil.example", "localhost.evil.example", "127.0.0.1.evil.example", "", "[",
          "[::1", "[]", "[::1].evil.example", "[::1]evil", "localhost:80:90", "localhost:evil", "::1"}) {
      CAPTURE(host);
      CHECK_FALSE(may(access, here, {{"Host", host}}));
      CHECK_FALSE(may_read(access, here, {{"Host", host}}));
    }
  }

  TEST_CASE("a client behind a proxy on this machine counts as remote") {
    const Access access;
    for (const std::string name : {"Forwarded", "X-Forwarded-For", "X-Forwarded-Host", "X-Real-IP", "Via",
                                   "X-Forwarded-Proto", "x-forwarded-port", "X-Client-IP", "True-Client-IP"})
      CHECK_FALSE(may(access, here, {{"Host", "127.0.0.1"}, {name, "for=10.0.0.7"}}));
  }
}

}  // namespace starling::admin
