/// Parses the first line of an HTTP request strictly.
///
/// llhttp accepts several spaces between the parts, a tab within the target, HTTP/0.9, and the RTSP and ICE
/// protocols. A rate limiter needs none of these. So the line is checked here first, and llhttp parses it
/// again only where it could still refuse it (see `is_usual` and head_parser.cpp). Source: RFC 9112, section
/// 3.
#pragma once

#include <expected>
#include <string_view>

#include "http/counters.hpp"

namespace starling::http {

struct RequestLine {
  std::string_view method;
  std::string_view target;  ///< as received
  std::string_view path;    ///< of the target, without scheme and authority; not decoded
  std::string_view query;
  bool http_1_0 = false;
};

/// True if `text` is a valid method or header name (RFC 9110, section 5.6.2).
bool is_token(std::string_view text);

/// `line` has no CRLF at its end.
std::expected<RequestLine, HeadError> parse_request_line(std::string_view line);

/// True if llhttp need not parse the line: the path passed all checks that llhttp has, and any method but
/// CONNECT will do.
bool is_usual(const RequestLine& line);

}  // namespace starling::http
