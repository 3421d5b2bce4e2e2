/// Reads what a check or a report asks: the keys and values that name the caller, and how to respond.
///
/// At exactly /v1/check, the query has both. Below it, path and query are those of the original request, as
/// Envoy's ext_authz sends them. No parameter is read there, because a client could add `?hits=0` or name
/// another principal. Further attributes come from the request as `--attributes` says
/// (`attribute_sources.hpp`).
///
/// The header `Starling-Secret` lists the keys of the query whose values are secrets, and `Starling-Address`
/// those that have the address of the client.
///
/// With `starling-name` and `starling-limit`, the query has its own limit. It applies instead of the rules.
#pragma once

#include <cstdint>
#include <expected>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "check/asker.hpp"
#include "check/attribute_sources.hpp"
#include "check/given_addresses.hpp"
#include "frontend/check_service.hpp"
#include "http/handler.hpp"
#include "http/query.hpp"

namespace starling::check {

/// Why a request gets no decision.
struct Refusal {
  int status = 400;
  std::string message;

  void write_to(http::Response& response) const { response.set_message(status, message); }
};

class QueryReader {
 public:
  /// `service` must outlive this.
  QueryReader(CheckService& service, AttributeSources sources)
      : service_(service), sources_(std::move(sources)) {}

  /// The result is valid until the next request.
  std::expected<http::CheckQuery, Refusal> read_check(const http::RequestView& request, const Asker& asker);

  /// A report parses its query into this, and takes its amounts out of the entries. Then it calls `complete`.
  http::QueryScratch& scratch() { return scratch_; }
  /// Adds what a parsed query does not have yet: the limit that it sends, and the attributes of the request.
  /// `below`: the part of the path after /v1/check.
  std::expected<void, Refusal> complete(const http::RequestView& request, std::string_view below,
                                        const Asker& asker, http::CheckQuery& query);

  /// Checks of gateways whose query could not be read, since the start.
  std::uint64_t bad_queries() const { return bad_queries_; }
  const AttributeSources& sources() const { return sources_; }

 private:
  std::unexpected<Refusal> refuse_bad_query(std::string_view why, const Asker& asker);
  /// Sets `query.sent`.
  std::expected<void, Refusal> take_limit(const Asker& asker, http::CheckQuery& query);
  /// `given`: the entries of the query, which are still those in `scratch_`.
  std::expected<void, Refusal> add_attributes(const Question& question, std::span<Entry> given,
                                              http::CheckQuery& query);
  /// An operator may name a secret by its fingerprint.
  std::expected<void, Refusal> resolve_fingerprints(http::CheckQuery& query);

  CheckService& service_;
  http::QueryScratch scratch_;
  AttributeSources sources_;
  GivenAddresses addresses_{sources_.client_prefixes()};
  std::uint64_t bad_queries_ = 0;
};

}  // namespace starling::check
