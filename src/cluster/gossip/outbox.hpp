/// The one way out for datagrams: encodes a message, counts it against the egress limit, and sends it.
#pragma once

#include "base/effects.hpp"
#include "gossip/egress.hpp"
#include "wire/codec.hpp"

namespace starling {

/// Sending never waits. A sender that can wait asks `may_send` first.
class Outbox : private Egress {
 public:
  Outbox(std::uint64_t cluster_tag, wire::Sealer* sealer, std::uint64_t bytes_per_s)
      : Egress(bytes_per_s), encoder_(cluster_tag, sealer) {}

  using Egress::may_send, Egress::next, Egress::datagrams_max, Egress::limited_for, Egress::limited_lately,
      Egress::raise_to_default, Egress::traffic, Egress::traffic_by_kind;

  template <class Message>
  void send(const Message& message, const Endpoint& to, Purpose purpose, Effects& effects,
            Port via = Port::sync) {
    send_encoded(encoder_.encode(message), to, purpose, effects, via);
  }

  /// For a sender that reuses bytes, or must know their number first.
  wire::Encoder& encoder() { return encoder_; }
  void send_encoded(std::span<const std::byte> datagram, const Endpoint& to, Purpose purpose,
                    Effects& effects, Port via = Port::sync) {
    on_sent(purpose, datagram);
    effects.send(via, to, datagram);
  }

 private:
  wire::Encoder encoder_;
};

}  // namespace starling
