/// Decides which clients may change overrides through the admin API.
///
/// Allowed are clients on this machine, and clients that send the token of `--admin-token-file`. A connection
/// from a loopback address does not prove that it comes from a user of this machine:
/// - A web page in a local browser can send requests to loopback. PUT and DELETE need a preflight, which this
///   server does not answer. But with DNS rebinding (a domain name of the page that resolves to 127.0.0.1)
///   the requests are same-origin and need none. `Host` then has the name of the page, so it must be an IP
///   address or "localhost".
/// - A proxy on this machine forwards requests of remote clients. It adds `Forwarded`, `Via`, or one of the
///   older headers with the same purpose, and such requests are refused. Do not put a proxy that adds none of
///   them in front of the admin port.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "http/handler.hpp"

namespace starling::admin {

class WriteAccess {
 public:
  /// With an empty `token` only clients on this machine are allowed.
  explicit WriteAccess(std::string token = {}) : token_(std::move(token)) {}

  /// Why the request is refused, and what to do; nothing if it is allowed.
  std::optional<std::string_view> refusal(const http::RequestView& request) const;

 private:
  bool shows_token(const http::RequestView& request) const;

  std::string token_;
};

}  // namespace starling::admin
