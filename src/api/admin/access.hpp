/// Decides which clients may read and change things through the admin API.
///
/// A client with the admin token may do both. So may an *operator*: root or the node's own user, on the
/// node's machine. With `Local::needs_token`, an operator may only read. The kernel tells who has opened a
/// connection, so other users are refused, and so are proxies that run as users of their own.
///
/// An operator's program may still act for somebody else:
/// - A web page in a local browser can send requests to loopback. It cannot read the answers, and PUT and
///   DELETE need a preflight, which this server does not answer. But with DNS rebinding (a domain name of the
///   page that resolves to 127.0.0.1) the requests are same-origin. `Host` then has the name of the page, so
///   it must be an IP address or "localhost", unless the request has `command_header`.
/// - A proxy that runs as root is refused if it adds `Forwarded`, `Via`, or an older header with the same
///   purpose. One that adds none counts as the operator's tunnel, which `kubectl port-forward` needs.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "http/handler.hpp"

namespace starling::admin {

/// Starling's commands send it. Browsers let no page set a header that begins with `Sec-` (Fetch Standard,
/// "forbidden request-header").
inline constexpr std::string_view command_header = "Sec-Starling-Command";

class Access {
 public:
  enum class Local : bool { trusted, needs_token };

  /// With an empty `token` only operators are allowed.
  explicit Access(std::string token = {}, Local local = Local::trusted)
      : token_(std::move(token)), local_(local) {}

  bool has_token() const { return !token_.empty(); }
  /// Returns false if it is the present one.
  bool replace_token(const std::string& token) { return std::exchange(token_, token) != token; }

  /// Why the request is refused, and what to do; nothing if it is allowed. A browser may send the token as
  /// the password of Basic authentication.
  std::optional<std::string> refusal_to_read(const http::RequestView& request) const;
  /// The same for a change. A password does not count here, because a browser adds it to the requests of any
  /// page.
  std::optional<std::string> refusal_to_change(const http::RequestView& request) const;

 private:
  bool is_token(std::string_view text) const;
  std::optional<std::string> refusal_without_token(const http::RequestView& request) const;

  std::string token_;
  Local local_;
};

}  // namespace starling::admin
