/// The files of `protocol/` that describe the node to tools: the OpenAPI document, and the JSON Schema of
/// rules files. `embed_descriptions.py` puts them into the binary.
#pragma once

#include <optional>
#include <string_view>

namespace starling::admin {

/// The text for a path such as "/v1/openapi.json".
std::optional<std::string_view> description_at(std::string_view path);

}  // namespace starling::admin
