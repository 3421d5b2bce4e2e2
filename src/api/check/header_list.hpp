/// Reads headers that are lists, and headers that must have only one value.
///
/// Proxies add to the right end of a list. So its right end is from the nearest proxy, and its left end is
/// from the client.
///
/// If a header is not a list, a client can add a second line with another value, so that the node uses one
/// value and the application the other. Which one the application uses is unknown, so two different values
/// are an error.
#pragma once

#include <cstddef>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "http/handler.hpp"

namespace starling::check {

/// Element `number` of all lines with this name, counted from 1 at the right end. Empty elements do not
/// count. Returns an empty text if there are fewer. The case of `name` does not matter.
std::string_view from_the_right(std::span<const http::Header> headers, std::string_view name,
                                std::size_t number);

/// The only value of all headers with these names; empty if none has a value. Different values are an error,
/// with a message for the client, which has their fingerprints if they `are_hidden`.
std::expected<std::string_view, std::string> only_value(std::span<const http::Header> headers,
                                                        std::span<const std::string_view> names,
                                                        bool are_hidden = false);

/// The credentials in a value such as "Bearer abc", if it has this scheme.
std::optional<std::string_view> after_scheme(std::string_view value, std::string_view scheme);

/// The token of `Authorization: Bearer` (RFC 6750); empty with another scheme. Errors as for `only_value`.
std::expected<std::string_view, std::string> bearer_token(std::span<const http::Header> headers,
                                                          bool is_hidden);

/// The error message for two headers that contradict each other.
std::string contradiction(const http::Header& one, const http::Header& other);

}  // namespace starling::check
