#include "http/client.hpp"

#include <fmt/format.h>

#include "http/exchange.hpp"
#include "http/handler.hpp"
#include "http/host_lookup.hpp"
#include "io/loop.hpp"
#include "io/sigpipe.hpp"

namespace starling::http {

const std::string* ClientResponse::find(std::string_view name) const {
  for (const auto& [header_name, value] : headers)
    if (equals_ignoring_case(header_name, name)) return &value;
  return nullptr;
}

tl::expected<std::unique_ptr<TlsSession>, std::string> tls_client_for(const Url& url,
                                                                      TlsContext::Options options,
                                                                      std::string_view protocols) {
  if (!url.is_tls) return nullptr;
  if (options.peer_name.empty()) options.peer_name = url.host;
  return TlsContext::load(options).map(
      [&](const TlsContext& context) { return std::make_unique<TlsSession>(context, protocols); });
}

tl::expected<ClientResponse, std::string> fetch(const Url& url, const ClientOptions& options) {
  ignore_sigpipe();
  auto tls = tls_client_for(url, options.tls, alpn_http1);
  if (!tls) return tl::unexpected(tls.error());
  const auto started = std::chrono::steady_clock::now();
  auto addresses = find_host(url.host, url.port, options.total_timeout);
  if (!addresses)
    return tl::unexpected(fmt::format("cannot resolve '{}': {}; check the host name in {}", url.host,
                                      addresses.error(), url.server()));
  ClientOptions rest = options;
  rest.total_timeout -=
      std::chrono::floor<std::chrono::milliseconds>(std::chrono::steady_clock::now() - started);
  Loop loop;
  Exchange exchange(loop, url, std::move(*addresses), rest);
  exchange.start(std::move(*tls));
  loop.run();
  return exchange.take_result();
}

}  // namespace starling::http
