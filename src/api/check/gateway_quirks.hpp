/// What the check API does only for single gateways and clients. Each function says for whom, and why.
#pragma once

#include <algorithm>
#include <span>
#include <string_view>

#include "check/paths.hpp"
#include "frontend/check_service.hpp"
#include "http/handler.hpp"
#include "http/query.hpp"

namespace starling::check {

/// The nginx module sends no header of the client, so attributes would describe nginx. Its mark is in the
/// target, because some gateways pass on whatever header a client sends.
inline bool is_from_module(const http::RequestView& request) {
  return request.path == module_path;
}

/// The nginx module chooses by it among the answers for several `starling_limit` lines. The name lacks the
/// usual prefix, because a module may pass all headers with that prefix to the client.
void add_limit_rank(const Decision& decision, http::Response& response);

/// For a denial with status 403. nginx's auth_request takes one without Retry-After for the refusal of an
/// invalid check. Its file leaves that header out towards the client if `Starling-Begins-Anew` is there.
void ensure_retry_after(const Decision& decision, http::Response& response);

/// The status for an error that only the gateway's client can cause. With deny_status=403 the gateway is
/// nginx, whose auth_request turns a 400 into an error of its own.
inline int status_of_client_error(const http::CheckQuery& query) {
  return query.deny_status == 403 ? 403 : 400;
}

/// Follows the header `Starling-Optional`, but only with the values that our gateway files send. Some
/// gateways pass on the headers of their clients.
void mark_optional(std::string_view listed, std::span<Entry> entries);

/// True if the query has a key that fits `is_suspect`, and that neither a rule nor a sent limit uses.
bool has_stray(const http::CheckQuery& query, bool (*is_suspect)(const Entry&), CheckService& service);

/// OpenAPI calls the free keys of a query `keys`. Some generated clients send that name, as in
/// `keys={user=alice}`, `keys=[object Object]` or `keys[user]=alice`. No rule would limit them.
inline bool has_only_garbled_keys(const http::CheckQuery& query, CheckService& service) {
  const auto is_garbled = [](const Entry& entry) {
    if (!entry.key.starts_with("keys")) return false;
    return entry.key == "keys" ? entry.value.starts_with('{') || entry.value.starts_with('[')
                               : entry.key.starts_with("keys[");
  };
  return std::ranges::all_of(query.entries, is_garbled) && has_stray(query, is_garbled, service);
}
inline constexpr std::string_view garbled_keys_text =
    "keys: expected each key as a parameter of its own, as in user=alice, found them inside `keys`; let a "
    "generated client use POST /json";

/// Some applications report the status of a call with its keys, instead of its lease.
bool has_lone_status(const http::CheckQuery& query, CheckService& service);
inline constexpr std::string_view lone_status_text =
    "status: expected starling-lease beside it, found none; send the header Starling-Lease of the check "
    "instead of the keys";

/// Some clients send their keys in the body, which a check never reads. No rule would limit them.
inline bool may_have_keys_in_body(const http::RequestView& request, const http::CheckQuery& query) {
  return request.body_owed && query.entries.empty() && request.path.size() <= check_path.size() + 1;
}
inline constexpr std::string_view keys_in_body_text =
    "the body was ignored, and the query has no key; put the keys into the query, as in "
    "/v1/check?principal=alice";

}  // namespace starling::check
