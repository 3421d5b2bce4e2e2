/// The state of TLS and of the link to an xDS server. The process `starling node` has both, and tells the
/// node.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace starling {

struct TlsStatus {
  std::string file;               ///< of the certificate; empty: no TLS
  std::int64_t valid_from_s = 0;  ///< since the epoch
  std::int64_t valid_until_s = 0;
  std::string reload_error;  ///< why changed files are not used
  std::string last_failure;  ///< of a handshake, with the client
};

struct XdsStatus {
  std::string server;  ///< empty: no xDS
  bool is_connected = false;
  bool is_awaited = false;  ///< the node is not ready without rules
  bool refuses_requests = false;  ///< with an error, because no rules have arrived
  bool is_empty = false;          ///< the rules in force have no domain
  std::string error;        ///< why the last connection has ended, until the next one works
  std::string refusal;      ///< why the last rules of the server are not in force
  std::string_view from;    ///< of the rules in force: "server", "neighbor" or "disk"; empty: there are none
  std::string version;
  std::string loss;        ///< the first thing in them that rules cannot express
  std::string save_error;  ///< why they are not in --state-dir
};

}  // namespace starling
