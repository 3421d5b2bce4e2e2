/// Parses the bodies of requests that change something.
#pragma once

#include <expected>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

namespace starling::admin {

using JsonBody = nlohmann::json;

/// Also refuses duplicate keys, which the parser accepts.
std::expected<JsonBody, std::string> parse_json(std::string_view body);
/// The same for a body that must be one object.
std::expected<JsonBody, std::string> parse_object(std::string_view body);
/// Builds no tree.
bool is_valid_json(std::string_view text);
/// A value for an error message.
std::string found(const JsonBody& value);

}  // namespace starling::admin
