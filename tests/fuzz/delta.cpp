// Packets to the sync port: deltas, pulls, live overrides, names, the questions for them, and claims.
#include <array>

#include "packet_target.hpp"

namespace starling::fuzz::delta_target {

int try_input(const std::uint8_t* data, std::size_t bytes_count) {
  using enum wire::Kind;
  static constexpr std::array kinds{delta,  pull,       overrides, overrides_query, names_query, names,
                                    vitals, rules_page, claim};
  return fuzz::try_packet(Port::sync, kinds, data, bytes_count);
}

const Target registered("delta", try_input);

}  // namespace starling::fuzz::delta_target
