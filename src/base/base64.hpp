/// Bytes as text that fits into a header, a query and a log line: base64url without padding (RFC 4648).
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>

namespace starling {

/// Writes the text of `bytes` to `out`, which it replaces.
void write_base64(std::span<const std::byte> bytes, std::string& out);
/// The standard form, with padding, as HTTP and Protobuf's JSON have it.
std::string standard_base64(std::string_view bytes);
/// Writes the bytes of `text` to the beginning of `out`. Returns their number, or 0 if `text` is not
/// base64url or has more bytes than `out`.
std::size_t read_base64(std::string_view text, std::span<std::byte> out);

}  // namespace starling
