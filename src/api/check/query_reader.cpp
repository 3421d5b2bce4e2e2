#include "check/query_reader.hpp"

#include <fmt/format.h>

#include "base/secret_keys.hpp"
#include "check/gateway_quirks.hpp"
#include "check/paths.hpp"
#include "rules/sent_limit.hpp"

namespace starling::check {
namespace {

/// Maximum length of an unknown path in an error message.
constexpr std::size_t shown_bytes_max = 64;

std::unexpected<Refusal> refuse(int status, std::string message) {
  return std::unexpected(Refusal{.status = status, .message = std::move(message)});
}

/// Follows all lines of these headers, so that one from a client does not hide that of the gateway.
void mark_entries(const http::RequestView& request, std::span<Entry> given) {
  for (const http::Header& header : request.headers) {
    if (http::equals_ignoring_case(header.name, "starling-secret")) mark_secrets(header.value, given);
    if (http::equals_ignoring_case(header.name, "starling-optional")) mark_optional(header.value, given);
  }
}

}  // namespace

std::expected<http::CheckQuery, Refusal> QueryReader::read_check(const http::RequestView& request,
                                                                 const Asker& asker) {
  if (!is_check_path(request.path))
    return refuse(404, fmt::format("nothing at '{}'; send checks to {}",
                                   request.path.substr(0, shown_bytes_max), check_path));

  // Below /v1/check, the query is that of the gateway's client.
  const std::string_view below = is_from_module(request) ? "" : request.path.substr(check_path.size());
  auto query = http::parse_check_query(below.empty() ? request.query : std::string_view(), scratch_);
  if (!query) return refuse_bad_query(query.error(), asker);
  if (has_only_garbled_keys(*query, service_) && !is_from_module(request)) [[unlikely]]
    return refuse_bad_query(garbled_keys_text, asker);
  if (query->is_refund)
    return refuse(400, fmt::format("hits: expected a number from 0, found a negative one; to give hits back, "
                                   "use POST {}",
                                   report_path));

  if (auto completed = complete(request, below, asker, *query); !completed)
    return std::unexpected(std::move(completed.error()));
  return *query;
}

std::expected<void, Refusal> QueryReader::complete(const http::RequestView& request, std::string_view below,
                                                   const Asker& asker, http::CheckQuery& query) {
  if (query.sent_texts != nullptr)
    if (auto taken = take_limit(asker, query); !taken) return taken;

  const std::span<Entry> given = std::span(scratch_.entries).first(query.entries.size());
  mark_entries(request, given);
  if (asker.is_operator) return resolve_fingerprints(query);
  return add_attributes({.request = request, .below = below}, given, query);
}

std::unexpected<Refusal> QueryReader::refuse_bad_query(std::string_view why, const Asker& asker) {
  if (!asker.is_operator) ++bad_queries_;
  return refuse(400, std::string(why));
}

std::expected<void, Refusal> QueryReader::take_limit(const Asker& asker, http::CheckQuery& query) {
  if (!query.domain.empty())
    return refuse_bad_query(
        "domain: expected none beside starling-limit, because only rules have one; put it into starling-name",
        asker);

  const auto sent = service_.take_limit(*query.sent_texts, query.entries, asker.may_count());
  if (!sent) return refuse_bad_query(sent.error(), asker);
  query.sent = *sent;
  return {};
}

// As a call, it would cost a check about 25 instructions more (g++ 12).
[[gnu::always_inline]] inline std::expected<void, Refusal> QueryReader::add_attributes(
    const Question& question, std::span<Entry> given, http::CheckQuery& query) {
  addresses_.assign_listed(question.request, given);
  if (is_from_module(question.request) || !sources_.any() || query.sent != nullptr) {
    service_.respell(given);
    return {};
  }

  const auto entries = sources_.gather(question, query.entries);
  if (!entries) return refuse(status_of_client_error(query), entries.error());
  service_.respell(sources_.gathered());
  query.entries = *entries;
  return {};
}

std::expected<void, Refusal> QueryReader::resolve_fingerprints(http::CheckQuery& query) {
  const std::string_view domain = query.sent == nullptr ? query.domain : query.sent->rule.domain;
  const auto entries = service_.resolve(domain, query.entries, {});
  if (!entries) return refuse(404, entries.error());
  query.entries = *entries;
  return {};
}

}  // namespace starling::check
