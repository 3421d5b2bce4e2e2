/// Encodes the `grpc-message` header: UTF-8 in which the percent sign and everything except printable ASCII
/// is percent-encoded (gRPC over HTTP/2, "Status-Message").
#pragma once

#include <string>
#include <string_view>

namespace starling::grpc {

void append_percent_encoded(std::string& out, std::string_view text);

}  // namespace starling::grpc
