/// The header by which a gateway says that its request can wait in a `queue`, and gets and returns its
/// ticket.
#pragma once

#include <starling/request.hpp>

#include <charconv>
#include <cstdint>
#include <string_view>

#include "http/handler.hpp"

namespace starling::check {

inline constexpr std::string_view queue_header = "Starling-Queue";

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

}  // namespace starling::check
