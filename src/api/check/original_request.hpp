/// Finds method, path, host and scheme of the request that a gateway asks about. Gateways send them in two
/// ways.
///
/// At exactly /v1/check they are in headers (nginx, Traefik, Caddy, APISIX):
/// - path: X-Forwarded-Uri, X-Original-URI or X-Original-URL
/// - method: X-Forwarded-Method or X-Original-Method, else the method of the check
/// - host: X-Forwarded-Host, the host of a full URL in X-Original-URL, or Host
///
/// A gateway sets one header of each kind, and may forward another one that its client made up. So two
/// headers that disagree are an error. X-Forwarded-Host is a list by convention: its last value counts.
///
/// Below /v1/check, the check itself is the original request: Envoy's ext_authz puts its path prefix before
/// the path and keeps method, query and Host. The headers above are ignored there, because only a client can
/// have sent them.
///
/// The scheme is the last value of X-Forwarded-Proto in both cases. At /v1/check, the scheme of a full URL in
/// X-Original-URL is used if there is no such value.
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "http/handler.hpp"

namespace starling::check {

/// A check request from a gateway.
struct Question {
  const http::RequestView& request;
  std::string_view below;  ///< what follows /v1/check in its path; empty, or it begins with '/'
};

class OriginalRequest {
 public:
  /// Empty if the gateway does not send it. Errors are messages for the client: what was expected and what
  /// was found.
  using Found = std::expected<std::string_view, std::string>;

  // Results are valid until the next call of the same kind.
  Found method(const Question& question) const;
  /// Normalized as in `request_path.hpp`.
  Found path(const Question& question);
  /// Like nginx's $host: in lower case, without port and without a trailing dot. IPv6 addresses keep their
  /// brackets.
  Found host(const Question& question);
  /// In lower case.
  Found scheme(const Question& question);

 private:
  std::string path_, other_path_, host_, other_host_, scheme_;  ///< buffers, reused for every request
};

}  // namespace starling::check
