/// Protobuf encoding of the messages of Envoy's Rate Limit Service: `RateLimitRequest` in,
/// `RateLimitResponse` out.
///
/// As protobuf requires, unknown fields are skipped, a singular field that occurs again replaces the earlier
/// one, and a message that occurs again is merged into the earlier one. A known field with a wrong wire type
/// is an error: other decoders treat it as unknown, and a limit would then be looked up without it. Strings
/// need not be UTF-8 (`frontend/rls_request.hpp` gives the reason). Field numbers: rls.proto and
/// ratelimit.proto of Envoy's API, 1.40.
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "frontend/rls_answer.hpp"
#include "frontend/rls_request.hpp"

namespace starling::grpc {

/// Fills `request`, which is empty, with views into `message`. Error: what was expected and what was found;
/// `request` must not be used then.
std::expected<void, std::string> decode(std::string_view message, RlsRequest& request);

/// Appends the message to `out`. The overall code is always written: without it the answer is UNKNOWN, and
/// Envoy lets the request pass.
void encode(const RlsAnswer& answer, std::string& out);

}  // namespace starling::grpc
