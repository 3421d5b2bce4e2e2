/// Unseals the packets of other nodes: verifies and decrypts them, at a bounded cost.
///
/// The checks are ordered by their cost. Is the key in the ring (a comparison)? Is the mark right (a
/// SipHash)? Is a subkey of the sender known (a lookup; otherwise a derivation, and the number of these is
/// limited)? Can the body be unsealed (ChaCha20-Poly1305 over the whole body)? Only senders that a valid mark
/// has named are remembered. So without a key an attacker can neither fill this memory, nor displace other
/// senders, nor cause a derivation for each packet. Repeated packets are recognised by their counters, in a
/// window for each sender and port.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string_view>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/time.hpp"
#include "wire/header.hpp"
#include "wire/key_ring.hpp"

namespace starling::wire {

/// Maximum number of senders whose subkeys and replay windows are kept. Beyond it, those whose last packet is
/// the oldest are forgotten.
inline constexpr std::size_t senders_max = 4096;
/// Maximum number of subkeys that are derived for unknown senders, at once and per second.
inline constexpr std::uint32_t derivations_burst = 512;
inline constexpr std::uint32_t derivations_per_s = 2048;
/// How far a packet's counter may be behind the highest one of its sender, in packets to that port. A sender
/// counts its packets to all peers: with 300 peers this covers 27 rounds.
inline constexpr std::size_t replay_window_packets = 8192;

class Unsealer {
 public:
  Unsealer(std::string_view cluster, const KeyRing& ring);
  ~Unsealer();

  /// Uses another ring from the next packet on. What is known of senders stays, except for keys that are
  /// gone.
  void replace(const KeyRing& ring);
  PlainPackets plain() const;

  struct Opened {
    OriginId sender;
    KeyId key;
    std::size_t body_bytes = 0;
    /// The same packet arrived before, or it is too old to tell. The counts of a repeated delta can be merged
    /// without harm, but it is no sign of life. Any other repeated message must be ignored.
    bool is_repeated = false;
  };
  /// `datagram` must have a header of the sealed form. Writes the body to `out`, which must be at least as
  /// long as `datagram`. Errors (state unchanged): too_short, sealed (this node has no key at all),
  /// unknown_key (detail: its id), bad_seal, too_many_senders.
  Result<Opened> open(std::span<const std::byte> datagram, std::span<std::byte> out, Instant now);

  struct Counts {
    std::uint64_t opened = 0;
    std::uint64_t derived = 0;  ///< subkeys
  };
  const Counts& counts() const;
  std::size_t senders_count() const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace starling::wire
