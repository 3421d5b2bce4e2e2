/// Remembers to which address each of our latest clocks was sent, for addresses from which no heartbeat has
/// ever come.
///
/// Each heartbeat has its own clock value, so each value goes to one address only. A node that echoes it was
/// reached at that address, even if its packets come from another one.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>

#include "base/endpoint.hpp"

namespace starling {

class Greetings {
 public:
  /// Heartbeats to a full address book (4,096 addresses) take 1.6 s, so this covers 400 ms. An answer arrives
  /// within 200 ms.
  static constexpr std::size_t remembered_max = 1024;

  /// `clock_ns` must be greater than all earlier ones.
  void remember(std::uint64_t clock_ns, const Endpoint& to) {
    if (sent_.size() == remembered_max) sent_.pop_front();
    sent_.push_back({clock_ns, to});
  }
  /// Null if this clock was not sent to such an address lately.
  const Endpoint* find(std::uint64_t clock_ns) const {
    const auto found =
        std::lower_bound(sent_.begin(), sent_.end(), clock_ns,
                         [](const Greeting& greeting, std::uint64_t ns) { return greeting.clock_ns < ns; });
    return found == sent_.end() || found->clock_ns != clock_ns ? nullptr : &found->to;
  }

 private:
  struct Greeting {
    std::uint64_t clock_ns = 0;
    Endpoint to;
  };
  std::deque<Greeting> sent_;
};

}  // namespace starling
