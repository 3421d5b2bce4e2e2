#include "http/response.hpp"

#include "base/json_text.hpp"

namespace starling::http {
namespace {

/// Capacity that a buffer keeps between two responses. The memory of a rare large response is freed.
constexpr std::size_t response_kept_bytes_max = std::size_t{256} * 1024;

/// For the statuses that Starling uses; empty for others.
std::string_view status_line(int status) {
  switch (status) {
    case 200:
      return "HTTP/1.1 200 OK\r\n";
    case 204:
      return "HTTP/1.1 204 No Content\r\n";
    case 304:
      return "HTTP/1.1 304 Not Modified\r\n";
    case 400:
      return "HTTP/1.1 400 Bad Request\r\n";
    case 401:
      return "HTTP/1.1 401 Unauthorized\r\n";
    case 403:
      return "HTTP/1.1 403 Forbidden\r\n";
    case 404:
      return "HTTP/1.1 404 Not Found\r\n";
    case 405:
      return "HTTP/1.1 405 Method Not Allowed\r\n";
    case 408:
      return "HTTP/1.1 408 Request Timeout\r\n";
    case 413:
      return "HTTP/1.1 413 Content Too Large\r\n";
    case 414:
      return "HTTP/1.1 414 URI Too Long\r\n";
    case 415:
      return "HTTP/1.1 415 Unsupported Media Type\r\n";
    case 429:
      return "HTTP/1.1 429 Too Many Requests\r\n";
    case 431:
      return "HTTP/1.1 431 Request Header Fields Too Large\r\n";
    case 500:
      return "HTTP/1.1 500 Internal Server Error\r\n";
    case 501:
      return "HTTP/1.1 501 Not Implemented\r\n";
    case 503:
      return "HTTP/1.1 503 Service Unavailable\r\n";
    case 505:
      return "HTTP/1.1 505 HTTP Version Not Supported\r\n";
    case 507:
      return "HTTP/1.1 507 Insufficient Storage\r\n";
    default:
      return "";
  }
}

}  // namespace

Response& Response::set_status(int status) {
  status_ = status;
  return *this;
}

Response& Response::add_header(std::string_view name, std::string_view value) {
  headers_.append(name, ": ");
  for (const char c : value) headers_ += (static_cast<unsigned char>(c) < ' ') || c == '\x7f' ? ' ' : c;
  headers_.append("\r\n");
  return *this;
}

Response& Response::add_header(std::string_view name, std::uint64_t value) {
  headers_.append(name, ": ");
  headers_.append_number(value);
  headers_.append("\r\n");
  return *this;
}

TextBuffer& Response::begin_header(const HeaderName& name) {
  headers_.append_padded(name.line(), name.line_bytes());
  return headers_;
}

void Response::add(const HeaderName& name, std::string_view value) {
  headers_.append_padded(name.line(), name.line_bytes());
  headers_.append(value, "\r\n");
}

void Response::end_header() {
  headers_.append("\r\n");
}

Response& Response::set_text(std::string_view body) {
  body_ = body;
  return add_header("Content-Type", "text/plain; charset=utf-8");
}

Response& Response::set_json(std::string_view body) {
  body_ = body;
  return add_header("Content-Type", "application/json");
}

Response& Response::set_message(int status, std::string_view message) {
  status_ = status;
  body_ = R"({"message":)";
  append_json_string(body_, message);
  body_ += '}';
  return add_header("Content-Type", "application/json");
}

Response& Response::close_after() {
  closes_ = true;
  return *this;
}

void Response::clear() {
  status_ = 200;
  closes_ = false;
  lease_ = {};
  if (late_ != nullptr) late_.reset();
  headers_.clear(response_kept_bytes_max);
  body_.clear();
  if (body_.capacity() > response_kept_bytes_max) body_.shrink_to_fit();
}

void Response::append_to(TextBuffer& out, const Framing& framing) const {
  if (const std::string_view line = status_line(status_); !line.empty()) {
    out.append(line, headers_.view());
  } else {  // a phrase may be empty (RFC 9112, section 4)
    out += "HTTP/1.1 ";
    out.append_number(static_cast<std::uint64_t>(status_));
    out.append(" \r\n", headers_.view());
  }
  std::string_view connection;
  if (!framing.keep_alive)
    connection = "Connection: close\r\n";
  else if (framing.http_1_0)
    connection = "Connection: keep-alive\r\n";
  // Responses with these statuses have no body, whatever Content-Length says (RFC 9112, section 6.3).
  if (status_ == 204 || status_ == 304 || status_ < 200) return out.append(connection, "\r\n");
  out += "Content-Length: ";
  out.append_number(body_.size());
  out.append("\r\n", connection, "\r\n", framing.head_only ? std::string_view() : body_);
}

}  // namespace starling::http
