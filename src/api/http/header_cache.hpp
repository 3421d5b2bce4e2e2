/// Caches the parsed headers of a recent request, for requests that repeat them byte for byte.
///
/// The checks of a gateway differ only in the request line. When the bytes after it equal the cached ones,
/// the result of the parser is reused and only the request line is parsed.
///
/// Only headers of requests with HTTP/1.1, without a body and with a persistent connection are cached.
/// Clients that send other headers each time cost one comparison up to the first byte that differs, and a
/// copy for one request in eight.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "http/handler.hpp"

namespace starling::http {

class HeaderCache {
 public:
  static constexpr std::size_t bytes_max = 2'048;  ///< larger headers are not cached
  static constexpr unsigned kept_every = 8;        ///< one of so many unknown heads is cached

  /// If `input` begins with a complete head that has the cached headers, fills `request` as `parse_head`
  /// would and returns the size of the head. Otherwise returns 0, also for a head that would be refused.
  /// `request` must be empty. Its headers are valid until the next `keep`.
  std::size_t recall(std::string_view input, RequestView& request) const;
  /// May cache the headers of `head`. `request` is the result of `parse_head` for it.
  void keep(std::string_view head, const RequestView& request);

 private:
  std::string bytes_;            // everything after the request line, with its CRLF; empty: nothing cached
  std::vector<Header> headers_;  // views into `bytes_`
  unsigned unknown_count_ = 0;
};

}  // namespace starling::http
