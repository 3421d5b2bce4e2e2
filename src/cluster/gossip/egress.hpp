/// Limits how many bytes per second a node sends, and decides what goes first when it cannot send everything.
///
/// One token bucket of bytes serves all purposes. Each purpose must leave a reserve to the more important
/// ones: urgent counts and heartbeats may empty the bucket; acks leave an eighth of it; retransmissions,
/// catch-up, repair and overrides leave a quarter; the periodic flush goes on only above half. So in a burst
/// (a thousand counters become urgent, ten nodes join, a partition heals) the packets on which accuracy
/// depends are still sent at once, and the rest waits. Nothing is dropped here: a purpose that must wait can
/// ask for the time of its next attempt.
///
/// The claims of strict admission have a second bucket, which fills at half of the rate. They wait only for
/// that one, and are charged to both. So claims and counts can each have half of the limit, whatever the
/// other needs. Questions leave half of their bucket to answers, because a peer takes a node without answers
/// for dead.
///
/// For what happens without such an order see valkey#2277 and consul#5567.
///
/// A separate limit for each purpose would either waste bandwidth or add up to no limit.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include "base/time.hpp"
#include "gossip/byte_bucket.hpp"
#include "wire/messages.hpp"

namespace starling {

/// Why a datagram was sent, for the counters.
enum class Purpose : std::uint8_t {
  urgent,
  lazy,
  ack,
  retransmit,
  catch_up,
  repair,
  heartbeat,
  overrides,
  claim,
  claim_answer
};
inline constexpr std::size_t purposes_count = 10;
constexpr std::string_view name(Purpose purpose) {
  constexpr std::array<std::string_view, purposes_count> names{
      "urgent", "lazy",      "ack",       "retransmit", "catch_up",
      "repair", "heartbeat", "overrides", "claim",      "claim_answer"};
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
  /// Longer than the pause after which a transfer that was cut short goes on.
  static constexpr Duration limited_step = std::chrono::milliseconds(250);
  /// Bytes that a datagram takes beyond its payload: Ethernet, IPv6 and UDP headers (14 + 40 + 8).
  static constexpr std::size_t datagram_overhead_bytes = 62;

  explicit Egress(std::uint64_t bytes_per_s);
  /// Does nothing if the limit is at least as high as the default.
  void raise_to_default();

  /// True if `purpose` may send now; what it then sends may overdraw the bucket. If false, the attempt is
  /// counted as deferred and can be repeated at `next`.
  bool may_send(Purpose purpose, Instant now);
  Instant next(Purpose purpose) const;
  /// How many full datagrams the periodic flush or a claim may send in one go, after `may_send`. They leave a
  /// quarter of the bucket: more important packets would have to wait until an overdraft is paid off.
  std::size_t datagrams_max(Purpose purpose) const;
  /// The time since the start in which something had to wait. Each wait counts as at least `limited_step`.
  Duration limited_for() const { return limited_for_; }
  /// For how long that has been so without a break.
  Duration limited_lately(Instant now) const {
    return now < limited_until_ ? std::max(now - limited_since_, Duration{}) : Duration{};
  }

  /// `datagram` is complete with its header, as wire::Encoder returns it.
  void on_sent(Purpose purpose, std::span<const std::byte> datagram);
  const std::array<Traffic, purposes_count>& traffic() const { return traffic_; }
  const TrafficByKind& traffic_by_kind() const { return by_kind_; }

 private:
  const ByteBucket& bucket_of(Purpose purpose) const;

  ByteBucket all_;
  ByteBucket claims_;
  Duration limited_for_{};
  Instant limited_since_{};
  Instant limited_until_{};
  std::array<Traffic, purposes_count> traffic_{};
  TrafficByKind by_kind_{};
};

}  // namespace starling
