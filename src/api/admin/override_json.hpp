/// Parses the JSON that clients send to `/v1/overrides`. It is strict, so that a typing error does not become
/// an unwanted limit.
///
/// Both functions read the same object. The members that identify the override (`kind`, `rule`, `match`,
/// `principal`) are checked in both. The value (`limits`, `unlimited`, `learning`) is required only for
/// setting. An empty member counts as absent, so that an entry of the list can be sent back unchanged.
#pragma once

#include <cstddef>
#include <expected>
#include <string>
#include <string_view>

#include "admin/admin_service.hpp"
#include "admin/json_body.hpp"

namespace starling::admin {

inline constexpr std::size_t override_body_bytes_max = std::size_t{64} * 1024;
inline constexpr std::size_t override_text_bytes_max = 256;  ///< a name, a key, a value

/// For setting an override. Errors are one line for the client: the member, what was expected, what was
/// found.
std::expected<OverrideChange, std::string> parse_override_change(std::string_view body);
/// The same for an entry of a batch, which may be an edited copy of what the list has written.
std::expected<OverrideChange, std::string> read_listed_override(const JsonBody& entry, WallTime now);
/// For deleting an override: only the subject of `what` and `set_by` are used.
std::expected<OverrideChange, std::string> parse_override_subject(std::string_view body);

}  // namespace starling::admin
