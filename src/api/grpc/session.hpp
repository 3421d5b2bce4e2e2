/// One HTTP/2 connection as a sequence of gRPC calls: bytes in, bytes out. It uses no socket and no clock,
/// and leaves framing, HPACK, flow control and the rules of HTTP/2 to nghttp2.
///
/// A unary call is answered when its request has ended, usually within the same `receive`. So all answers to
/// one read are collected and leave in one write. An invalid call is answered as soon as the error is known,
/// and the rest of its request is refused (RFC 9113, section 8.1).
///
/// To close a connection without losing calls takes two GOAWAYs (RFC 9113, section 6.8). The first one
/// excludes no call, so that requests that are on their way are still served. A PING after it shows when the
/// client has read it. The second one names the last call that is served, and all calls up to it are
/// answered.
#pragma once

#include <nghttp2/nghttp2.h>
#include <sys/types.h>

#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "frontend/given_leases.hpp"
#include "grpc/call.hpp"
#include "grpc/counters.hpp"
#include "grpc/server_options.hpp"

namespace starling::grpc {

/// What the connections of a server share. Everything runs on one loop, one callback at a time.
struct SessionContext {
  ServerOptions options;
  Counters counters;
  std::vector<UnaryMethod*> unary_methods;
  std::vector<StreamMethod*> stream_methods;
  std::list<Call> free_calls;
  std::size_t large_bytes = 0;  ///< for `ServerOptions::large_bytes_max`
};

class Session {
 public:
  class Owner {
   public:
    /// There is something to send although nothing was received: a late reply, or a message of a
    /// StreamMethod.
    virtual void on_news() = 0;

   protected:
    ~Owner() = default;
  };

  enum class Received : std::uint8_t { good, not_http2, broken };
  enum class Output : std::uint8_t { all, more, broken };
  enum class Leaving : std::uint8_t { no, announced, final };

  /// All times are milliseconds of one steady clock.
  Session(SessionContext& context, Owner& owner);
  ~Session();
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  /// After any result except `good` nothing more can be received.
  Received receive(std::string_view bytes, std::uint64_t now_ms);
  /// Appends what is to be sent until `out` has more than `bytes_max`.
  Output append_output(std::string& out, std::size_t bytes_max);

  /// How many frames have begun to arrive. Counting bytes would not show that a client is active: it can send
  /// a single frame endlessly slowly.
  std::uint64_t frames_count() const { return frames_count_; }
  /// True if a header block may be incomplete. It is complete when a frame of another type has arrived.
  bool in_headers() const { return in_headers_; }
  /// True if the client's SETTINGS have arrived: it speaks HTTP/2.
  bool is_greeted() const { return greeted_; }
  /// True if nothing more is to be received or sent.
  bool is_over() const;
  /// Open calls, without those that a StreamMethod has accepted: these do not end by themselves.
  std::size_t calls_count() const { return calls_.size(); }
  /// True if at least one complete call has arrived.
  bool has_been_asked() const { return asked_; }
  std::size_t streams_count() const { return streams_.size(); }
  /// When the oldest open call began. There must be one.
  std::uint64_t oldest_call_ms() const { return calls_.front().since_ms; }

  GivenLeases& leases() { return leases_; }

  Leaving leaving() const { return leaving_; }
  void announce_leaving();
  /// Sends the final GOAWAY: no further calls. Streams end with UNAVAILABLE.
  void leave();
  void ping();
  /// Gives up calls that are older than `call_timeout`.
  void give_up_late_calls(std::uint64_t now_ms);

 private:
  friend struct Call;
  struct Callbacks;
  struct SessionDeleter {
    void operator()(nghttp2_session* session) const { nghttp2_session_del(session); }
  };

  // Callbacks of nghttp2. Each returns an nghttp2 error code.
  int on_begin_frame(const nghttp2_frame_hd& head);
  int on_begin_headers(const nghttp2_frame& frame);
  int on_header(std::string_view name, std::string_view value);
  int on_frame(const nghttp2_frame& frame);
  int on_data(std::int32_t id, std::string_view bytes);
  int on_sent(const nghttp2_frame& frame);
  int on_stream_closed(std::int32_t id);
  ssize_t on_read_output(Call& call, std::uint8_t* out, std::size_t bytes_max, std::uint32_t& flags);

  Call* call_of(std::int32_t id) const;
  void find_method(Call& call, std::string_view path);
  void on_head_complete(Call& call);
  void on_request_end(Call& call);
  void answer_unary(Call& call);
  void await_reply(Call& call);
  void send_reply(Call& call);
  void open_stream(Call& call);

  // Functions that answer. nghttp2 calls none of the callbacks above while they run.
  static nghttp2_data_provider output_of(Call& call);
  void submit_answer(Call& call);
  int submit_trailers(const Call& call);
  void refuse(Call& call, ErrorReason reason, Code code, std::string_view message);
  void refuse_for_room(Call& call, ErrorReason reason, std::string_view message);
  void refuse_http(Call& call, ErrorReason reason);
  void answer_status(Call& call, Code code, std::string_view message);
  void finish_stream(Call& call, Code code, std::string_view message);
  void send_on_stream(Call& call, std::string_view message);
  void resume(Call& call);

  bool charge(Call& call);
  /// Call this when the stream of the call, or the whole session, is gone. nghttp2 does not use the call any
  /// more.
  void release(Call& call);

  SessionContext& context_;
  Owner& owner_;
  std::unique_ptr<nghttp2_session, SessionDeleter> session_;
  std::list<Call> calls_;    ///< oldest first
  std::list<Call> streams_;  ///< those that a StreamMethod has accepted
  Call* head_of_ = nullptr;  ///< whose request headers are arriving; HTTP/2 does not interleave them
  GivenLeases leases_;
  std::size_t buffered_bytes_ = 0;
  std::uint64_t frames_count_ = 0;
  std::size_t block_list_bytes_ = 0;  ///< of the current header block, uncompressed
  std::uint64_t now_ms_ = 0;
  Leaving leaving_ = Leaving::no;
  bool greeted_ = false;
  bool asked_ = false;
  bool is_envoy_ = false;
  bool receiving_ = false;
  bool in_headers_ = false;
  /// The client has acknowledged the PING after the first GOAWAY. The second GOAWAY must wait until
  /// everything that arrived with the acknowledgement is processed: calls in there are served, and the client
  /// would repeat elsewhere any call above the last stream that the GOAWAY names.
  bool notice_read_ = false;
};

}  // namespace starling::grpc
