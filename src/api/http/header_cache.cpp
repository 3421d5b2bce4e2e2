#include "http/header_cache.hpp"

#include "http/head_scanner.hpp"
#include "http/request_line.hpp"

namespace starling::http {

// Most requests take this way. Whether g++ inlines even `substr` depends on the size of the whole library.
[[gnu::flatten]] std::size_t HeaderCache::recall(std::string_view input, RequestView& request) const {
  const std::size_t line_bytes = input.find('\r');
  if (bytes_.empty() || line_bytes == std::string_view::npos || !input.substr(line_bytes).starts_with(bytes_))
    return 0;
  const std::string_view text = input.substr(0, line_bytes);
  if (has_control(text)) return 0;
  const auto line = parse_request_line(text);
  if (!line || !is_usual(*line)) return 0;
  request.method = line->method;
  request.path = line->path;
  request.query = line->query;
  request.headers = headers_;
  request.keep_alive = true;
  return line_bytes + bytes_.size();
}

void HeaderCache::keep(std::string_view head, const RequestView& request) {
  if (request.http_1_0 || !request.keep_alive || request.body_owed || unknown_count_++ % kept_every != 0)
    return;
  const std::size_t line_bytes = head.find('\r');
  if (head.size() - line_bytes > bytes_max) return;
  bytes_ = head.substr(line_bytes);
  headers_.clear();
  const auto here = [&](std::string_view part) {
    if (part.empty()) return std::string_view{};
    return std::string_view(bytes_).substr(static_cast<std::size_t>(part.data() - head.data()) - line_bytes,
                                           part.size());
  };
  for (const Header& header : request.headers)
    headers_.push_back({.name = here(header.name), .value = here(header.value)});
}

}  // namespace starling::http
