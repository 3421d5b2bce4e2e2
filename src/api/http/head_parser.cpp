#include "http/head_parser.hpp"

#include <llhttp.h>

#include <algorithm>

#include "http/request_line.hpp"

namespace starling::http {
namespace {

/// Results of the llhttp callbacks.
struct Gathered {
  std::span<Header> headers;
  std::size_t headers_count = 0;
  bool in_header = false;
  bool too_many = false;
  bool complete = false;
  unsigned flags = 0;
  std::uint64_t content_length = 0;
  bool keep_alive = false;
};

Gathered& gathered(llhttp_t* parser) {
  return *static_cast<Gathered*>(parser->data);
}

/// llhttp may report one span in several pieces. They are adjacent, because the whole head is in one buffer.
void extend(std::string_view& view, const char* at, std::size_t length) {
  const char* begin = view.data() == nullptr ? at : view.data();
  view = std::string_view(begin, static_cast<std::size_t>(at + length - begin));
}

int on_header_field(llhttp_t* parser, const char* at, std::size_t length) {
  Gathered& into = gathered(parser);
  if (!into.in_header) {
    if (into.headers_count == into.headers.size()) {
      into.too_many = true;
      return HPE_USER;
    }
    into.headers[into.headers_count++] = Header{};
    into.in_header = true;
  }
  extend(into.headers[into.headers_count - 1].name, at, length);
  return HPE_OK;
}

int on_header_value(llhttp_t* parser, const char* at, std::size_t length) {
  Gathered& into = gathered(parser);
  if (into.in_header) extend(into.headers[into.headers_count - 1].value, at, length);
  return HPE_OK;
}

int on_header_value_complete(llhttp_t* parser) {
  Gathered& into = gathered(parser);
  if (into.in_header) {
    std::string_view& value = into.headers[into.headers_count - 1].value;
    while (value.ends_with(' ') || value.ends_with('\t')) value.remove_suffix(1);
  }
  into.in_header = false;
  return HPE_OK;
}

int on_headers_complete(llhttp_t* parser) {
  Gathered& into = gathered(parser);
  into.complete = true;
  into.flags = parser->flags;
  into.content_length = parser->content_length;
  into.keep_alive = llhttp_should_keep_alive(parser) != 0 && (parser->flags & F_CONNECTION_CLOSE) == 0;
  return HPE_PAUSED;  // only the head is parsed here
}

const llhttp_settings_t& settings() {
  static const llhttp_settings_t instance = [] {
    llhttp_settings_t made{};
    llhttp_settings_init(&made);
    made.on_header_field = on_header_field;
    made.on_header_value = on_header_value;
    made.on_header_value_complete = on_header_value_complete;
    made.on_headers_complete = on_headers_complete;
    return made;
  }();
  return instance;
}

/// A parser state after a usual request line, to be copied. Of that line llhttp remembers only the version.
const llhttp_t& after_usual_line() {
  static const llhttp_t instance = [] {
    constexpr std::string_view line = "GET / HTTP/1.1\r\n";
    llhttp_t made{};
    llhttp_init(&made, HTTP_REQUEST, &settings());
    llhttp_execute(&made, line.data(), line.size());
    return made;
  }();
  return instance;
}

[[gnu::cold]] HeadError malformed(std::string_view message) {
  return {ErrorReason::malformed_request, message};
}

[[gnu::cold]] HeadError error_of(const Gathered& head, llhttp_errno_t error) {
  if (head.too_many) return {ErrorReason::headers_too_many, "too many headers"};
  switch (error) {
    case HPE_INVALID_METHOD:
      return {ErrorReason::method_unsupported, "unknown method"};
    case HPE_INVALID_URL:
      return malformed("the target is not a valid URL");
    case HPE_INVALID_CONTENT_LENGTH:
      return malformed("Content-Length is not a number");
    case HPE_UNEXPECTED_CONTENT_LENGTH:
      return malformed("Content-Length twice, or together with Transfer-Encoding");
    case HPE_INVALID_TRANSFER_ENCODING:
      return malformed("Transfer-Encoding does not end with chunked");
    default:
      return malformed("the request is not valid HTTP/1.1");
  }
}

/// Checks what llhttp does not.
std::optional<HeadError> check(const RequestView& request, const Gathered& head) {
  std::size_t hosts_count = 0;
  bool transfer_encoding = false;
  for (const Header& header : request.headers) {
    if (!is_token(header.name)) return malformed("a header's name is not a token");
    if (equals_ignoring_case(header.name, "host")) ++hosts_count;
    if (equals_ignoring_case(header.name, "transfer-encoding")) transfer_encoding = true;
  }
  if (hosts_count > 1 || (hosts_count == 0 && !request.http_1_0))
    return malformed("expected exactly one Host header");
  if (transfer_encoding && (head.flags & F_CHUNKED) == 0)
    return malformed("Transfer-Encoding does not end with chunked");
  if (transfer_encoding && (head.flags & F_CONTENT_LENGTH) != 0)
    return malformed("Content-Length together with Transfer-Encoding");
  return std::nullopt;
}

}  // namespace

std::optional<HeadError> parse_head(std::string_view head, std::span<Header> headers, RequestView& request) {
  constexpr std::string_view line_end = "\r\n";
  const std::size_t line_bytes = std::min(head.find('\r'), head.size());
  const auto line = parse_request_line(head.substr(0, line_bytes));
  if (!line) return line.error();
  // CONNECT is the only method whose response would change the protocol of the connection.
  if (line->method == "CONNECT")
    return HeadError{ErrorReason::method_unsupported, "CONNECT is not supported"};

  Gathered into{.headers = headers};
  llhttp_t parser;
  // Also for methods that llhttp does not know. Envoy asks with that of its client, and takes a 501 for a
  // pass.
  if (is_usual(*line) && head.substr(line_bytes).starts_with(line_end)) {
    parser = after_usual_line();
    head.remove_prefix(line_bytes + line_end.size());
  } else {
    llhttp_init(&parser, HTTP_REQUEST, &settings());
  }
  parser.data = &into;
  const llhttp_errno_t error = llhttp_execute(&parser, head.data(), head.size());
  if (error != HPE_PAUSED || !into.complete) return error_of(into, error);

  request.method = line->method;
  request.path = line->path;
  request.query = line->query;
  request.headers = headers.first(into.headers_count);
  request.http_1_0 = line->http_1_0;
  request.keep_alive = into.keep_alive;
  request.chunked = (into.flags & F_CHUNKED) != 0;
  request.body_owed = request.chunked || into.content_length > 0;
  request.content_length = into.content_length;
  return check(request, into);
}

}  // namespace starling::http
