/// Lets a node of a `Net` look like one of an earlier version.
#pragma once

#include "net.hpp"

namespace starling {

/// From now on, the heartbeats of `side` announce only these features.
inline void announce_only(Net& net, const Net::Side& side, std::uint32_t features) {
  net.alter = [&net, index = side.index, features](Net::Datagram& datagram, std::size_t) {
    wire::Decoder decoder(KeyedHash("starling").cluster_tag());
    if (datagram.from != index || decoder.open(datagram.bytes, datagram.via) != wire::Kind::heartbeat) return;
    wire::Heartbeat heartbeat = *decoder.heartbeat().value();
    heartbeat.features = features;
    const auto bytes = net.encoder.encode(heartbeat);
    datagram.bytes.assign(bytes.begin(), bytes.end());
  };
}

inline constexpr std::uint32_t features_of_0_2 = wire::bits_of(
    wire::Feature::overrides, wire::Feature::corrections, wire::Feature::vitals, wire::Feature::regions);
inline constexpr std::uint32_t features_of_0_6 =
    wire::own_features & ~wire::bits_of(wire::Feature::old_deletions, wire::Feature::blocks);

}  // namespace starling
