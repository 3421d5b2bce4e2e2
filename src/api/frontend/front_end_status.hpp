/// Addresses and counts of one front end, for metrics and for `/v1/status`, which leaves out counts of 0.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/attribute_map.hpp"

namespace starling {

/// How long gateways wait for their checks. Only gRPC tells.
struct GatewayWaits {
  std::uint64_t checks = 0;
  std::uint64_t cancelled = 0;   ///< also after the answer was sent
  std::uint64_t timeout_ms = 0;  ///< of the last check; 0: none
};

struct FrontEndStatus {
  std::string_view name;               ///< "http", "grpc", "admin"
  std::vector<std::string> listeners;  ///< "127.0.0.1:8080", "unix:/run/starling/http.sock"
  std::uint64_t requests = 0;          ///< handed to a handler, since the start
  std::uint64_t connections_accepted = 0;
  std::uint64_t connections_open = 0;     ///< now
  std::uint64_t connections_refused = 0;  ///< because the maximum number was open
  /// Checks that had X-Forwarded-For while `--trusted-hops` is 0 and `client_ip` was determined. If a proxy
  /// sent them, all clients behind it share one counter.
  std::uint64_t forwarded_ignored = 0;
  /// Checks whose X-Forwarded-For had fewer values than `--trusted-hops`, and those with enough.
  std::uint64_t forwarded_short = 0;
  std::uint64_t forwarded_direct = 0;
  std::uint64_t forwarded_whole = 0;
  std::vector<AbsentSource> absent_sources = {};
  std::uint64_t bad_queries = 0;  ///< of checks
  GatewayWaits waits = {};
  /// Counts of everything that was refused or abandoned, by reason. All reasons are in the list, also those
  /// with 0.
  std::vector<std::pair<std::string_view, std::uint64_t>> errors;

  /// Only the reasons with a count above 0.
  std::vector<std::pair<std::string_view, std::uint64_t>> errors_that_occurred() const {
    auto occurred = errors;
    std::erase_if(occurred, [](const auto& error) { return error.second == 0; });
    return occurred;
  }
};

}  // namespace starling
