/// The responses of a connection while at least one of them waits for its decision.
///
/// HTTP/1.1 needs them in the order of the requests, so later ones are held back. The nginx module takes them
/// in any order. Even then the response that closes the connection comes last, because it says that open
/// requests are not counted (protocol/gateways.md, "The nginx module and its node").
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <string_view>
#include <utility>

#include "base/text_buffer.hpp"
#include "http/response.hpp"

namespace starling::http {

class ResponseQueue {
 public:
  /// With this many in order, no further request is read. In any order only the node bounds them, so that
  /// waiting requests hold up no others.
  static constexpr std::size_t responses_max = 1024;

  /// Responses go to `output` when it is their turn. `on_late` is called after each late one, with its lease,
  /// and may destroy this.
  ResponseQueue(ResponseOrder order, TextBuffer& output, std::function<void(const GivenLease&)> on_late)
      : order_(order), output_(output), on_late_(std::move(on_late)) {}
  ResponseQueue(const ResponseQueue&) = delete;
  ResponseQueue& operator=(const ResponseQueue&) = delete;

  /// `number`: of the request in its connection, from 1.
  void add(Response& response, const Response::Framing& framing, std::uint64_t number);
  /// For "100 Continue".
  void add_interim(std::string_view text);

  bool empty() const { return places_.empty(); }
  std::size_t held_bytes() const { return held_bytes_; }
  bool is_full(std::size_t held_bytes_max) const {
    return held_bytes_ > held_bytes_max ||
           (order_ == ResponseOrder::of_requests && places_.size() >= responses_max);
  }

 private:
  struct Place {
    std::shared_ptr<LateResponse> late;  ///< null: `text` is complete
    TextBuffer text;
  };

  /// Sends the response now if it need not wait for its turn.
  bool overtake(Response& response, const Response::Framing& framing, std::uint64_t number);
  void hold(Place& place, const Response& response, const Response::Framing& framing);
  void send_complete();

  ResponseOrder order_;
  TextBuffer& output_;
  std::function<void(const GivenLease&)> on_late_;
  std::list<Place> places_;  ///< the first one waits
  std::size_t held_bytes_ = 0;
};

}  // namespace starling::http
