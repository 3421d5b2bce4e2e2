/// Builds the JSON documents of the admin API. Scripts and the command line read them, so their structure is
/// a contract.
#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "engine/view.hpp"
#include "frontend/front_end_status.hpp"
#include "health/advice/advice.hpp"
#include "health/status.hpp"
#include "http/response.hpp"

namespace starling::admin {

using Json = nlohmann::ordered_json;

/// Converts to text. The result is valid JSON even if names from other nodes or files are not valid UTF-8.
std::string text_of(const Json& document);
void set_document(http::Response& response, const Json& document);

/// The digest of a node's rules; 0 (null) for an address that has not answered.
Json digest_or_null(std::uint64_t digest);

/// Origins are 16 hexadecimal digits. Times are in milliseconds unless the name has another unit.
Json peers_document(const NodeStatus& status);
/// Everything in `/v1/status` except the rules, which `short_rules.hpp` adds.
Json status_document(const NodeStatus& status, const std::vector<FrontEndStatus>& front_ends);
/// Null until a request has waited in a `queue`.
Json queues_document(const NodeStatus& status);
/// The advice for the operator: a code, `to_do` or `note`, and a text for each.
Json advice_document(const std::vector<Advice>& advices);
Json counters_document(const NodeStatus& status, const std::vector<CounterView>& counters);

/// The rules that deny or ban now.
Json effects_document(const NodeStatus& status);
/// The nodes that may run, and that a change does not reach now.
Json unreached_document(const NodeStatus& status);

}  // namespace starling::admin
