/// Limits how many bytes per second a node sends, and decides what goes first when it cannot send everything.
///
/// One token bucket of bytes serves all purposes. Each purpose must leave a reserve to the more important
/// ones: urgent counts and heartbeats may empty the bucket; acks leave an eighth of it; retransmissions,
/// catch-up, repair and overrides leave a quarter; the periodic flush goes on only above half. So in a burst
/// (a thousand counters become urgent, ten nodes join, a partition heals) the packets on which accuracy
/// depends are still sent at once, and the rest waits. Nothing is dropped here: a purpose that must wait can
/// ask for the time of its next attempt.
///
/// For what happens without such an order see valkey#2277 and consul#5567.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include "base/time.hpp"
#include "wire/messages.hpp"

namespace starling {

/// Why a datagram was sent, for the counters.
enum class Purpose : std::uint8_t { urgent, lazy, ack, retransmit, catch_up, repair, heartbeat, overrides };
inline constexpr std::size_t purposes_count = 8;
constexpr std::string_view name(Purpose purpose) {
  constexpr std::array<std::string_view, purposes_count> names{
      "urgent", "lazy", "ack", "retransmit", "catch_up", "repair", "heartbeat", "overrides"};
  return names[static_cast<std::size_t>(purpose)];
}

struct Traffic {
  std::uint64_t packets = 0;
  std::uint64_t bytes = 0;
  std::uint64_t deferred = 0;  ///< times that this purpose had to wait
};

/// Datagrams of one kind, in one direction.
struct KindTraffic {
  std::uint64_t packets = 0;
  std::uint64_t bytes = 0;
};
using TrafficByKind = std::array<KindTraffic, wire::kinds_count>;  ///< by wire::index_of

inline constexpr std::uint64_t egress_bytes_per_s_default = 32ULL * 1024 * 1024;

class Egress {
 public:
  /// The bucket holds what may be sent in this time, but at least one datagram.
  static constexpr Duration depth = std::chrono::milliseconds(50);
  /// Bytes that a datagram takes beyond its payload: Ethernet, IPv6 and UDP headers (14 + 40 + 8).
  static constexpr std::size_t datagram_overhead_bytes = 62;

  explicit Egress(std::uint64_t bytes_per_s);

  /// True if `purpose` may send now; what it then sends may overdraw the bucket. If false, the attempt is
  /// counted as deferred and can be repeated at `next`.
  bool may_send(Purpose purpose, Instant now);
  Instant next(Purpose purpose) const;
  /// How many full datagrams the periodic flush may send in one go, after `may_send`. It stops at the reserve
  /// of repair: urgent counts would have to wait until an overdraft is paid off.
  std::size_t lazy_datagrams_max() const;

  /// `datagram` is complete with its header, as wire::Encoder returns it.
  void on_sent(Purpose purpose, std::span<const std::byte> datagram);
  const std::array<Traffic, purposes_count>& traffic() const { return traffic_; }
  const TrafficByKind& traffic_by_kind() const { return by_kind_; }

 private:
  std::int64_t reserve(Purpose purpose) const;
  void fill(Instant now);

  std::int64_t bytes_per_s_;
  std::int64_t depth_bytes_;
  std::int64_t balance_bytes_;
  Instant filled_at_{};
  std::array<Traffic, purposes_count> traffic_{};
  TrafficByKind by_kind_{};
};

}  // namespace starling
