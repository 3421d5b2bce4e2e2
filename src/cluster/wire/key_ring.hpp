/// The secret keys with which the packets of a cluster are sealed (encrypted and authenticated).
///
/// A node seals with the first key of its ring, and accepts packets that were sealed with any of its keys. So
/// a key is changed without losing a packet, in three steps: put the new key behind the old one on all nodes,
/// then before it, then remove the old one. Within a step the nodes may change one after the other. "Plain"
/// is an entry like a key, so a running cluster is switched to sealed packets, or back, in the same three
/// steps.
///
/// `config/key_file` reads key rings from files.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace starling::wire {

inline constexpr std::size_t master_key_bytes = 32;
inline constexpr std::size_t keys_per_ring_max = 8;

/// Identifies a key in packets, logs and `starling status` without revealing it. Shown as 8 hex digits.
struct KeyId {
  std::uint32_t value = 0;

  friend auto operator<=>(const KeyId&, const KeyId&) = default;
};

/// Its memory is wiped when it is destroyed.
struct MasterKey {
  std::array<unsigned char, master_key_bytes> bytes{};

  MasterKey() = default;
  MasterKey(const MasterKey&) = default;
  MasterKey& operator=(const MasterKey&) = default;
  ~MasterKey();

  /// The first 4 bytes, little endian, of BLAKE2b-256("starling key id v1"; key: this key).
  KeyId id() const;
  friend bool operator==(const MasterKey&, const MasterKey&) = default;
};

/// How a node handles packets that are not sealed.
enum class PlainPackets : std::uint8_t {
  refused,   ///< dropped as `not_sealed`
  accepted,  ///< accepted, but this node seals what it sends: a step in the change to sealed packets
  /// This node sends plain packets and accepts both: a step in the change, and the only way without a key.
  sent,
};

struct KeyRing {
  /// At most keys_per_ring_max, all different; the first one seals, except with PlainPackets::sent.
  std::vector<MasterKey> keys;
  PlainPackets plain = PlainPackets::sent;

  bool seals() const { return plain != PlainPackets::sent; }
  friend bool operator==(const KeyRing&, const KeyRing&) = default;
};

}  // namespace starling::wire
