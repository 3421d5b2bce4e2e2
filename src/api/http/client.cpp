#include "http/client.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <list>

#include "http/exchange.hpp"
#include "http/handler.hpp"
#include "http/host_lookup.hpp"
#include "io/loop.hpp"
#include "io/sigpipe.hpp"
#include "io/ticker.hpp"

namespace starling::http {
namespace {

/// In each turn of the loop. So a caller that stops at an early response has not sent everything yet.
constexpr std::size_t connections_per_turn_max = 32;

std::expected<TlsContext, std::string> context_for(const Url& url, TlsContext::Options options) {
  if (options.peer_name.empty()) options.peer_name = url.host;
  return TlsContext::load(options);
}

std::expected<std::vector<sockaddr_storage>, std::string> addresses_of(const Url& url,
                                                                       std::chrono::milliseconds timeout) {
  auto found = find_host(url.host, url.port, timeout);
  if (found) return found;
  return std::unexpected(fmt::format("cannot resolve '{}': {}; check the host name in {}", url.host,
                                     found.error(), url.server()));
}

}  // namespace

bool ClientOptions::has_header(std::string_view name) const {
  return std::ranges::any_of(headers,
                             [&](const auto& header) { return equals_ignoring_case(header.first, name); });
}

const std::string* ClientResponse::find(std::string_view name) const {
  for (const auto& [header_name, value] : headers)
    if (equals_ignoring_case(header_name, name)) return &value;
  return nullptr;
}

std::expected<std::unique_ptr<TlsSession>, std::string> tls_client_for(const Url& url,
                                                                       TlsContext::Options options,
                                                                       std::string_view protocols) {
  if (!url.is_tls) return nullptr;
  const auto context = context_for(url, std::move(options));
  if (!context) return std::unexpected(context.error());
  return std::make_unique<TlsSession>(*context, protocols);
}

std::expected<ClientResponse, std::string> fetch(const Url& url, const ClientOptions& options) {
  ignore_sigpipe();
  auto tls = tls_client_for(url, options.tls, alpn_http1);
  if (!tls) return std::unexpected(tls.error());
  const auto started = std::chrono::steady_clock::now();
  auto addresses = addresses_of(url, options.total_timeout);
  if (!addresses) return std::unexpected(addresses.error());
  ClientOptions rest = options;
  rest.total_timeout -=
      std::chrono::floor<std::chrono::milliseconds>(std::chrono::steady_clock::now() - started);
  Loop loop;
  Exchange exchange(loop, url, std::move(*addresses), rest);
  exchange.start(std::move(*tls));
  loop.run();
  return exchange.take_result();
}

std::expected<void, std::string> fetch_many(const Url& url, const ClientOptions& options, std::size_t count,
                                            const std::function<void(const Fetched&)>& on_fetched,
                                            const std::function<bool()>& goes_on) {
  ignore_sigpipe();
  const auto context = url.is_tls ? context_for(url, options.tls) : TlsContext();
  if (!context) return std::unexpected(context.error());
  const auto addresses =
      addresses_of(options.connect_to.empty() ? url : Url{.host = options.connect_to, .port = url.port},
                   options.connect_timeout);
  if (!addresses) return std::unexpected(addresses.error());
  Loop loop;
  std::list<Exchange> open;
  const Ticker waker(loop, std::chrono::milliseconds(10), [] {});
  while ((count > 0 || !open.empty()) && goes_on()) {
    for (std::size_t begun = 0; count > 0 && begun < connections_per_turn_max; ++begun, --count)
      open.emplace_back(loop, url, *addresses, options)
          .start(url.is_tls ? std::make_unique<TlsSession>(*context, alpn_http1) : nullptr);
    uv_run(loop.get(), UV_RUN_ONCE);
    open.remove_if([&](Exchange& exchange) {
      if (exchange.is_over()) on_fetched(exchange.take_result());
      return exchange.is_over();
    });
  }
  return {};
}

}  // namespace starling::http
