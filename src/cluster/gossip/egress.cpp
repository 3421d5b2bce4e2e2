#include "gossip/egress.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "wire/header.hpp"

namespace starling {
namespace {

constexpr std::int64_t depth_bytes_min = 2048;
constexpr std::uint64_t bytes_per_s_max = 1ULL << 40;

ByteBucket bucket_for(std::uint64_t bytes_per_s) {
  const auto rate = static_cast<std::int64_t>(std::clamp<std::uint64_t>(bytes_per_s, 1, bytes_per_s_max));
  return {rate, std::max(rate / (std::chrono::seconds(1) / Egress::depth), depth_bytes_min)};
}

bool is_of_claims(Purpose purpose) {
  return purpose == Purpose::claim || purpose == Purpose::claim_answer;
}

/// The eighths of its bucket that a purpose leaves to more important ones.
int reserve_of(Purpose purpose) {
  switch (purpose) {
    case Purpose::urgent:
    case Purpose::claim_answer:
    case Purpose::heartbeat:  // few, and without them peers would be declared dead
      return 0;
    case Purpose::ack:
      return 1;
    case Purpose::retransmit:
    case Purpose::catch_up:
    case Purpose::repair:
    case Purpose::overrides:
      return 2;
    case Purpose::lazy:
    case Purpose::claim:
      return 4;
  }
  return 0;
}

}  // namespace

Egress::Egress(std::uint64_t bytes_per_s)
    : all_(bucket_for(bytes_per_s)), claims_(bucket_for(bytes_per_s / 2)) {
  STARLING_CHECK(bytes_per_s > 0);
}

void Egress::raise_to_default() {
  if (std::cmp_less(all_.bytes_per_s(), egress_bytes_per_s_default))
    all_ = bucket_for(egress_bytes_per_s_default);
}

const ByteBucket& Egress::bucket_of(Purpose purpose) const {
  return is_of_claims(purpose) ? claims_ : all_;
}

bool Egress::may_send(Purpose purpose, Instant now) {
  all_.fill(now);
  if (is_of_claims(purpose)) claims_.fill(now);
  if (bucket_of(purpose).above(reserve_of(purpose)) > 0) return true;
  ++traffic_[static_cast<std::size_t>(purpose)].deferred;
  const Instant until = std::max(now + limited_step, next(purpose));
  if (now > limited_until_) limited_since_ = limited_until_ = now;
  if (until > limited_until_) limited_for_ += until - std::exchange(limited_until_, until);
  return false;
}

Instant Egress::next(Purpose purpose) const {
  return bucket_of(purpose).rises_above(reserve_of(purpose));
}

std::size_t Egress::datagrams_max(Purpose purpose) const {
  const auto bytes = static_cast<std::size_t>(bucket_of(purpose).above(reserve_of(Purpose::repair)));
  return bytes / (wire::datagram_bytes_max + datagram_overhead_bytes);
}

void Egress::on_sent(Purpose purpose, std::span<const std::byte> datagram) {
  const std::size_t bytes = datagram.size();
  KindTraffic& by_kind = by_kind_[wire::index_of(wire::kind_of(datagram))];
  ++by_kind.packets;
  by_kind.bytes += bytes;
  Traffic& traffic = traffic_[static_cast<std::size_t>(purpose)];
  ++traffic.packets;
  traffic.bytes += bytes;
  const auto on_wire = static_cast<std::int64_t>(bytes + datagram_overhead_bytes);
  all_.take(on_wire);
  if (is_of_claims(purpose)) claims_.take(on_wire);
}

}  // namespace starling
