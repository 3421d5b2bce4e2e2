#include "http/header_cache.hpp"

#include <doctest/doctest.h>

#include <array>
#include <string>
#include <string_view>

#include "http/head_parser.hpp"
#include "http/head_scanner.hpp"

using namespace starling::http;

namespace {

constexpr std::string_view usual_headers = "Host: x\r\nX-Padded: \t a b \t\r\nX-Empty:\r\n\r\n";

std::string head_of(std::string_view line, std::string_view headers = usual_headers) {
  return std::string(line) + "\r\n" + std::string(headers);
}

/// Does what a connection does with a head that is not in the cache.
void read(HeaderCache& known, const std::string& head) {
  std::array<Header, 8> headers;
  RequestView request;
  REQUIRE(!parse_head(head, headers, request).has_value());
  known.keep(head, request);
}

bool knows(const HeaderCache& known, const std::string& input) {
  RequestView request;
  return known.recall(input, request) != 0;
}

}  // namespace

TEST_SUITE("http.header_cache") {
  TEST_CASE("a request with the same headers is read as the parser reads it, whatever follows") {
    HeaderCache known;
    CHECK_FALSE(knows(known, head_of("GET / HTTP/1.1")));
    read(known, head_of("GET /first?a=1 HTTP/1.1"));
    for (const std::string_view line : {"GET /v1/check?principal=alice HTTP/1.1", "POST /a HTTP/1.1",
                                        "GET /?q HTTP/1.1", "GET /first?a=1 HTTP/1.1"}) {
      CAPTURE(line);
      const std::string head = head_of(line);
      std::array<Header, 8> headers;
      RequestView parsed;
      REQUIRE(!parse_head(head, headers, parsed).has_value());
      const std::string input = head + "GET /next";
      RequestView recalled;
      REQUIRE(known.recall(input, recalled) == head.size());
      CHECK(recalled.method == parsed.method);
      CHECK(recalled.path == parsed.path);
      CHECK(recalled.query == parsed.query);
      CHECK(recalled.http_1_0 == parsed.http_1_0);
      CHECK(recalled.keep_alive == parsed.keep_alive);
      CHECK(recalled.body_owed == parsed.body_owed);
      CHECK(recalled.chunked == parsed.chunked);
      CHECK(recalled.content_length == parsed.content_length);
      REQUIRE(recalled.headers.size() == parsed.headers.size());
      for (std::size_t i = 0; i < parsed.headers.size(); ++i) {
        CHECK(recalled.headers[i].name == parsed.headers[i].name);
        CHECK(recalled.headers[i].value == parsed.headers[i].value);
      }
    }
  }

  TEST_CASE("a head that differs in a byte, is incomplete or would be refused is left to the parser") {
    HeaderCache known;
    read(known, head_of("GET / HTTP/1.1"));
    const std::string head = head_of("GET /abc HTTP/1.1");
    REQUIRE(knows(known, head));
    for (std::size_t bytes = 0; bytes < head.size(); ++bytes)
      CHECK_FALSE(knows(known, head.substr(0, bytes)));
    for (std::size_t at = head.find('\r'); at < head.size(); ++at) {
      std::string changed = head;
      changed[at] = static_cast<char>(changed[at] ^ 1);
      CHECK_FALSE(knows(known, changed));
    }
    for (const std::string_view line :
         {"GET / HTTP/1.0", "GET /  HTTP/1.1", "GET /a\tb HTTP/1.1", "GET /a\x01 HTTP/1.1",
          "GET /a#b HTTP/1.1", "GET http://x/ HTTP/1.1", "B(R) / HTTP/1.1", "CONNECT / HTTP/1.1",
          "GET / HTTP/1.1 ", "GET /\n HTTP/1.1", ""}) {
      CAPTURE(line);
      CHECK_FALSE(knows(known, head_of(line)));
    }
  }

  TEST_CASE("headers that frame a body or end the connection are not kept") {
    for (const std::string_view headers :
         {"Host: x\r\nContent-Length: 3\r\n\r\n", "Host: x\r\nTransfer-Encoding: chunked\r\n\r\n",
          "Host: x\r\nConnection: close\r\n\r\n"}) {
      HeaderCache known;
      read(known, head_of("POST / HTTP/1.1", headers));
      CHECK_FALSE(knows(known, head_of("POST / HTTP/1.1", headers)));
    }
    HeaderCache known;
    const std::string long_headers = "Host: x\r\nX: " + std::string(HeaderCache::bytes_max, 'x') + "\r\n\r\n";
    read(known, head_of("GET / HTTP/1.1", long_headers));
    CHECK_FALSE(knows(known, head_of("GET / HTTP/1.1", long_headers)));
  }

  TEST_CASE("other headers replace the cached ones soon, but not every time") {
    HeaderCache known;
    read(known, head_of("GET / HTTP/1.1"));
    const std::string other = head_of("GET / HTTP/1.1", "Host: other\r\n\r\n");
    unsigned read_count = 0;
    for (; !knows(known, other); ++read_count) read(known, other);
    CHECK(read_count == HeaderCache::kept_every);
    CHECK_FALSE(knows(known, head_of("GET / HTTP/1.1")));
  }
}
