#include "config/node_name.hpp"

#include <uv.h>

#include <algorithm>
#include <array>
#include <vector>

#include "discovery/own_addresses.hpp"
#include "wire/messages.hpp"

namespace starling {
namespace {

/// What distinguishes this node from others on its machine; empty if its settings suggest no others. The name
/// of a node that has a machine or a pod to itself stays the one that operators know.
std::string place_on_machine(const Settings& settings) {
  std::vector<Endpoint> listed;
  bool has_other_ports = false;
  for (const Neighbor& neighbor : settings.neighbors) {
    has_other_ports = has_other_ports || neighbor.port != settings.heartbeat_port;
    if (neighbor.address && settings.bind && neighbor.address->is_v4() == settings.bind->is_v4())
      listed.push_back({*neighbor.address, neighbor.port});
  }
  std::string place;
  if (const auto& bind = settings.bind; bind && !bind->is_unspecified()) {
    const bool shares = bind->is_loopback()
                            ? !settings.neighbors.empty()
                            : own_addresses(listed, {*bind, settings.heartbeat_port}).size() > 1;
    if (shares) place = "-" + bind->to_string();
  }
  if (has_other_ports && settings.heartbeat_port != 0) place += "-" + std::to_string(settings.heartbeat_port);
  return place;
}

}  // namespace

std::string node_name_of(const Settings& settings) {
  if (!settings.node_name.empty()) return settings.node_name;
  std::array<char, UV_MAXHOSTNAMESIZE> text{};
  std::size_t bytes = text.size();
  if (uv_os_gethostname(text.data(), &bytes) != 0) bytes = 0;
  const std::string place = place_on_machine(settings);
  std::string name(text.data(), std::min<std::size_t>(bytes, wire::name_bytes_max - place.size()));
  // Heartbeats carry printable ASCII only.
  std::replace_if(
      name.begin(), name.end(), [](char c) { return c <= ' ' || c > '~'; }, '-');
  return (name.empty() ? "node" : name) + place;
}

}  // namespace starling
