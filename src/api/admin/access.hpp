/// Decides which clients may change overrides through the admin API.
///
/// Allowed are clients on this machine, and clients that send the token of `--admin-token-file`. A connection
/// from a loopback address does not prove that it comes from a user of this machine:
/// - A web page in a local browser can send requests to loopback. PUT and DELETE need a preflight, which this
///   server does not answer. But with DNS rebinding (a domain name of the page that resolves to 127.0.0.1)
///   the requests are same-origin and need none. `Host` then has the name of the page, so it must be an IP
///   address or "localhost".
/// - A proxy on this machine forwards requests of remote clients. If it adds `Forwarded`, `Via`, or one of
///   the older headers with the same purpose, they are refused. nginx adds none by default, and then looks
///   like a local client. Only `Local::needs_token` keeps such requests out.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "http/handler.hpp"

namespace starling::admin {

class Access {
 public:
  enum class Local : bool { trusted, needs_token };

  /// With an empty `token` only clients on this machine are allowed.
  explicit Access(std::string token = {}, Local local = Local::trusted)
      : token_(std::move(token)), local_(local) {}

  /// Returns false if it is the present one.
  bool replace_token(const std::string& token) { return std::exchange(token_, token) != token; }

  /// Why the request is refused, and what to do; nothing if it is allowed.
  std::optional<std::string_view> refusal_to_change(const http::RequestView& request) const;

 private:
  bool shows_token(const http::RequestView& request) const;

  std::string token_;
  Local local_;
};

}  // namespace starling::admin
