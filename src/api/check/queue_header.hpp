/// The header by which a gateway says that its request can wait in a `queue`, and gets and returns its
/// ticket. Such a gateway can also promise to renew its call, with a second header.
#pragma once

#include <starling/request.hpp>

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <string_view>

#include "http/handler.hpp"

namespace starling::check {

inline constexpr std::string_view queue_header = "Starling-Queue";
inline constexpr std::string_view renews_header = "Starling-Renews";

/// As `Request::ticket`. Any text that is no ticket, such as `new`, asks for one.
inline std::uint64_t ticket_of(const http::RequestView& request) {
  for (const auto& [name, value] : request.headers) {
    // Gateways send it with each check, and the exact comparison saves 200 instructions.
    if (name != queue_header && !http::equals_ignoring_case(name, queue_header)) continue;
    std::uint64_t ticket = new_ticket;
    std::from_chars(value.data(), value.data() + value.size(), ticket);
    return ticket;
  }
  return 0;
}

inline bool promises_renewals(const http::RequestView& request) {
  return std::ranges::any_of(request.headers, [](const auto& header) {
    const auto& [name, value] = header;
    return (name == renews_header || http::equals_ignoring_case(name, renews_header)) && value == "1";
  });
}

}  // namespace starling::check
