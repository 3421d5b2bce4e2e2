/// The usual keys for the address of a client: ours, Envoy's, and the short one.
#pragma once

#include <string_view>

namespace starling {

inline bool is_usual_address_key(std::string_view key) {
  return key == "client_ip" || key == "remote_address" || key == "ip";
}

}  // namespace starling
