/// The SPOP conversation of one connection, without its socket: a hello, any number of requests, a goodbye.
///
/// Of the capabilities only pipelining is offered, because HAProxy 3.1 has dropped the others. A health check
/// is a hello too. It fails while `/healthcheck` does, so that HAProxy asks another node.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <string_view>
#include <utility>

#include "base/text_buffer.hpp"
#include "frontend/given_leases.hpp"
#include "spoe/agent.hpp"
#include "spoe/frame.hpp"

namespace starling::spoe {

enum class Fault : std::uint8_t {
  malformed_frame,
  frame_too_large,
  hello_refused,
  frame_timeout,
  output_stalled,
  connection_lost,
  accept_failed,
};
inline constexpr std::array<std::string_view, 7> fault_names{
    "malformed_frame", "frame_too_large", "hello_refused", "frame_timeout",
    "output_stalled",  "connection_lost", "accept_failed"};

/// Of all sessions of a server, since the start.
struct Tally {
  std::uint64_t requests = 0;
  std::array<std::uint64_t, fault_names.size()> faults{};

  void add(Fault fault) { ++faults[static_cast<std::size_t>(fault)]; }
};

class Session {
 public:
  /// Gets the frames for a request that has waited. It may destroy the session.
  using OnLate = std::function<void(std::string_view frames)>;

  /// `agent` and `tally` must outlive this. `on_late` is needed if requests can wait.
  Session(Agent& agent, Tally& tally, OnLate on_late = {})
      : agent_(agent), tally_(tally), on_late_(std::move(on_late)) {}

  /// Answers the first frame of `input`, and returns how many bytes it has used. 0: the frame is incomplete.
  /// After the end all input is discarded.
  std::size_t serve_one(std::string_view input, TextBuffer& output);
  /// Takes no further request, and says goodbye when none waits.
  void end(TextBuffer& output);

  bool is_greeted() const { return is_greeted_; }
  bool has_ended() const { return has_ended_; }
  GivenLeases& leases() { return leases_; }

 private:
  /// SPOE.txt, 3.5.
  enum class Status : std::uint8_t {
    normal = 0,
    too_big = 3,
    invalid = 4,
    bad_version = 8,
    bad_frame_size = 9,
    fragmented = 10,
    no_resource = 13,
  };

  void on_frame(FrameReader& frame, TextBuffer& output);
  void await_actions(const FrameHead& ack);
  void on_hello(FrameReader& items, TextBuffer& output);
  void disconnect(Status status, std::string_view message, TextBuffer& output);

  Agent& agent_;
  Tally& tally_;
  OnLate on_late_;
  GivenLeases leases_;
  std::list<std::unique_ptr<LateBytes>> waiting_;  ///< the node bounds their number
  std::size_t frame_bytes_max_ = frame_bytes_max;
  bool is_greeted_ = false;
  bool is_ending_ = false;
  bool has_ended_ = false;
};

}  // namespace starling::spoe
