/// A small HTTP/1.1 client for the command line: one blocking call sends one request and returns its
/// response.
///
/// It runs its own event loop, so use it only in a process that has no other work during the call.
#pragma once

#include <chrono>
#include <cstddef>
#include <expected>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "http/url.hpp"
#include "io/tls_session.hpp"

namespace starling::http {

/// How errors end. The defaults are for the admin port of a node.
struct Remedies {
  std::string_view no_connection = "is `starling node` running there? --server names another address";
  std::string_view no_tls = "check that the port speaks TLS, and --ca-file, --server-name and --cert-file";
  std::string_view no_http = "check that this is an HTTP port of a node";
  std::string_view no_response = "check whether the node is overloaded";
};

struct ClientOptions {
  std::string method = "GET";
  std::vector<std::pair<std::string, std::string>> headers;        ///< may replace the standard ones
  std::string body;                                                ///< sent with Content-Length, unless empty
  std::chrono::milliseconds connect_timeout{2'000};                ///< for each address of the host
  std::chrono::milliseconds total_timeout{5'000};                  ///< for the whole call
  std::size_t response_bytes_max = std::size_t{64} * 1024 * 1024;  ///< headers and body
  TlsContext::Options tls = {};  ///< for https; without a `peer_name`, the host of the URL
  Remedies remedies = {};
  bool ends_with_head = false;  ///< the body of the response is not awaited
  std::string connect_to = {};  ///< for `fetch_many`: an address to use instead of those of the host

  bool has_header(std::string_view name) const;
};

struct ClientResponse {
  int status = 0;
  std::vector<std::pair<std::string, std::string>> headers;  ///< in the order received
  std::string body;

  /// The first header with this name (case is ignored), or null.
  const std::string* find(std::string_view name) const;
};

/// Reads the files, and returns a client that checks the certificate of `url`. Null if `url` has no TLS.
std::expected<std::unique_ptr<TlsSession>, std::string> tls_client_for(const Url& url,
                                                                       TlsContext::Options options,
                                                                       std::string_view protocols);

/// Sends one request. A response with any status is a result, not an error. Errors are one line for people:
/// what failed, where, and what to do. The addresses of a host name are tried in order (`host_lookup.hpp`).
std::expected<ClientResponse, std::string> fetch(const Url& url, const ClientOptions& options = {});

using Fetched = std::expected<ClientResponse, std::string>;
/// Sends the request `count` times in parallel, each on its own connection. `goes_on` is asked at least every
/// 10 ms; if it returns false, all connections are closed. An error means that nothing was sent.
std::expected<void, std::string> fetch_many(const Url& url, const ClientOptions& options, std::size_t count,
                                            const std::function<void(const Fetched&)>& on_fetched,
                                            const std::function<bool()>& goes_on);

}  // namespace starling::http
