// Packets to the heartbeat port: heartbeats, inquiries and witnesses.
#include <array>

#include "packet_target.hpp"

namespace starling::fuzz::heartbeat_target {

int try_input(const std::uint8_t* data, std::size_t bytes_count) {
  using enum wire::Kind;
  static constexpr std::array kinds{heartbeat, inquiry, witness};
  return fuzz::try_packet(Port::heartbeat, kinds, data, bytes_count);
}

const Target registered("heartbeat", try_input);

}  // namespace starling::fuzz::heartbeat_target
