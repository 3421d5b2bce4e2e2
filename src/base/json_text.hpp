/// Writes a JSON string directly into a buffer. Every denial contains one, and a denial must not allocate.
/// Documents that need not be fast are built with nlohmann::json instead.
#pragma once

#include <string>
#include <string_view>

namespace starling {

/// Appends `text` as a JSON string, with quotes. Each byte that is not UTF-8 becomes U+FFFD, so the result is
/// valid JSON for any text from a client or a rules file.
void append_json_string(std::string& out, std::string_view text);
/// The same without the quotes.
void append_json_characters(std::string& out, std::string_view text);

}  // namespace starling
