/// The interface through which the engine acts on the outside world: it sends datagrams and reports events.
///
/// The shell (`src/host/node`, or the simulator) implements it. Calls come only from within calls of the
/// engine's own functions; the implementation must not call back into the engine.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include "base/endpoint.hpp"
#include "base/ids.hpp"

namespace starling {

struct OverrideView;  // defined in `engine/view.hpp`; only its name is needed here

/// An event that may interest operators, for the log. Nothing in the core depends on it.
struct Notice {
  enum class Kind : std::uint8_t {
    peer_alive,
    peer_suspect,
    peer_dead,
    peer_left,
    peer_forgotten,
    became_ready,          ///< the counts of every live peer have arrived
    join_timed_out,        ///< became ready before all counts had arrived
    left_during_join,      ///< has left before a peer without another source had all counts
    left_unacknowledged,   ///< has left before all peers had acknowledged its counts
    counter_table_full,    ///< a counter was refused; reported at most every 10 s
    peer_table_full,       ///< a peer or candidate was refused
    clock_skew,            ///< a peer's clock differs by more than a tenth of the smallest window
    own_origin_from_afar,  ///< another node sends counts under this node's origin
    override_set,          ///< on this node, or on a peer that has pushed it
    override_cleared,
    override_expired,
    overrides_taken_in,  ///< `detail` overrides arrived because this node asked a peer for them
    overrides_refused,   ///< `detail` overrides were refused since the last such notice
  };
  Kind kind{};
  OriginId peer{};
  Endpoint endpoint{};
  std::string_view name;                  ///< of the peer; valid during the call
  std::int64_t detail = 0;                ///< clock_skew: ms
  const OverrideView* changed = nullptr;  ///< override_*; valid during the call
};

class Effects {
 public:
  virtual ~Effects() = default;
  /// Sends `datagram` from the UDP port `via`. It may be lost without any notice.
  virtual void send(Port via, const Endpoint& to, std::span<const std::byte> datagram) = 0;
  virtual void notify(const Notice& notice) = 0;
};

}  // namespace starling
