/// How many requests of gateways came by one protocol and got one result, for metrics.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace starling {

struct RequestCount {
  std::string_view protocol;  ///< "http": /v1/check; "json": POST /json; "grpc"; static text
  std::string code;           ///< an HTTP status; for gRPC: OK, OVER_LIMIT or the name of the call's status
  std::uint64_t count = 0;
};

}  // namespace starling
