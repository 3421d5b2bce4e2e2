/// Decodes every datagram of the simulated cluster, plain or sealed, for the checkers and for forgers that
/// hold a key.
///
/// It knows all keys that the cluster has ever had, so a key rotation does not affect it. It reads only
/// what is on the wire, never the state of an engine.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/endpoint.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"
#include "wire/codec.hpp"
#include "wire/key_ring.hpp"
#include "wire/seal.hpp"
#include "wire/unsealer.hpp"

namespace starling::sim {

/// The unencrypted header of a sealed datagram; empty if the datagram is not sealed or too short.
std::optional<wire::SealedHeader> sealed_header(std::span<const std::byte> datagram);

class Reader {
 public:
  explicit Reader(std::string_view cluster);

  /// Adds keys; packets sealed with them can be read from now on.
  void learn(const wire::KeyRing& ring);
  const wire::KeyRing& ring() const { return ring_; }

  /// Returns the kind of the message if it belongs to the cluster; then `message()` decodes it.
  std::optional<wire::Kind> open(std::span<const std::byte> datagram, Port port, Instant now);
  wire::Decoder& message() { return decoder_; }
  /// The recipient of the message that was opened last: an origin, or 0 if it names none. Empty if the
  /// message does not decode.
  std::optional<OriginId> recipient(wire::Kind kind);

 private:
  wire::KeyRing ring_;
  wire::Unsealer unsealer_;
  wire::Decoder decoder_;
};

}  // namespace starling::sim
