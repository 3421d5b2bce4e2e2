/// Checks that a node sends little to addresses that have not proven themselves: at most three times the
/// bytes that came from there, summed over all ports, kinds of packets and time.
///
/// Otherwise an attacker who forges a sender address could make nodes flood a victim. An address is proven
/// by a heartbeat from it that names this node as recipient and echoes a clock value that this node sent to
/// that address. In addition, a node may send heartbeats without being asked to addresses that DNS lists or
/// that a proven peer names: one per heartbeat interval, none larger than the maximum datagram. While strict
/// requests wait for a newly listed node, the first ones come faster (`protocol/claims.md`).
///
/// There is one account per node. It is computed from the datagrams alone, not from the state of the
/// engine.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>

#include "base/endpoint.hpp"
#include "base/ids.hpp"
#include "sim/reader.hpp"

namespace starling::sim {

class StrangerAccount {
 public:
  static constexpr std::uint64_t factor_max = 3;
  static constexpr std::uint64_t greetings_max = 12;
  static constexpr std::uint64_t greeting_bytes_max = 512;  ///< it lists no peers and no holdings
  /// Below the heartbeat interval of 200 ms with its jitter of 10 %.
  static constexpr Duration own_accord_interval = std::chrono::milliseconds(150);

  StrangerAccount(OriginId self, Reader& reader) : self_(self), reader_(reader) {}

  void on_listed(std::span<const Endpoint> listed);
  void on_received(const Address& from, Port port, std::span<const std::byte> datagram, Instant now);
  /// Returns the violated limit as text; empty if there is none.
  std::string on_sent(const Address& to, Port port, std::span<const std::byte> datagram, Instant now);

 private:
  struct Account {
    bool vouched = false;  ///< listed by DNS, named by a proven peer, or proven
    bool proven = false;
    std::uint64_t bytes_in = 0;
    std::uint64_t bytes_out = 0;
    Instant asked_since = never;
    std::set<std::uint64_t> clocks_sent;  ///< empty after the address is proven
  };

  OriginId self_;
  Reader& reader_;
  std::map<Address, Account> accounts_;
};

}  // namespace starling::sim
