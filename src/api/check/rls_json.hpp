/// Reads and writes the messages of Envoy's Rate Limit Service as proto3 JSON, as Envoy's reference service
/// does at `/json`.
///
/// The reader accepts what protojson accepts: fields in snake_case and camelCase, units by name or number,
/// numbers also as strings, null for the default. As in protojson, an unknown field and a duplicate field are
/// errors, because a misspelled name would limit by the wrong key. The writer uses camelCase and leaves out
/// defaults.
///
/// The reader skips nothing: a value that has no place in the message is an error. So deep nesting is
/// refused.
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "frontend/rls_answer.hpp"
#include "frontend/rls_request.hpp"

namespace starling::check {

/// Fills `request`, which must be empty, with views into `arena`. Errors say the place, what was expected and
/// what was found; `request` must not be used then.
std::expected<void, std::string> read_rls_json(std::string_view body, std::string& arena,
                                               RlsRequest& request);

/// Appends the answer to `out`.
void append_rls_json(std::string& out, const RlsAnswer& answer);

}  // namespace starling::check
