/// Builds one HTTP response. The server reuses one object for all requests, so its buffers soon stop growing
/// and a usual response allocates nothing.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/text_buffer.hpp"
#include "frontend/given_leases.hpp"
#include "frontend/header_sink.hpp"

namespace starling::http {

class Response;

/// A response that is not ready yet. The server keeps it for as long as the client is there.
class LateResponse {
 public:
  /// Called once. `take` gets the response later, and may destroy this object.
  virtual void deliver_to(std::function<void(Response&)> take) = 0;
  virtual ~LateResponse() = default;
};

/// In which order a client takes its responses. With `any`, `Starling-Answer-To` names the request.
enum class ResponseOrder : std::uint8_t { of_requests, any };

class Response final : public HeaderSink {
 public:
  Response& set_status(int status);
  int status() const { return status_; }

  /// Do not add Content-Length or Connection: the server adds them. Control characters in `value` become
  /// spaces, so that no value can inject another header.
  Response& add_header(std::string_view name, std::string_view value);
  Response& add_header(std::string_view name, std::uint64_t value);
  TextBuffer& begin_header(const HeaderName& name) override;
  void end_header() override;
  void add(const HeaderName& name, std::string_view value) override;
  TextBuffer* lines() override { return &headers_; }

  /// The body. Append to it, for example with fmt::format_to(std::back_inserter(...)).
  std::string& body() { return body_; }
  const std::string& body() const { return body_; }

  /// Sets the body and adds its Content-Type.
  Response& set_text(std::string_view body);
  Response& set_json(std::string_view body);
  /// The format of all errors: `{"message":"..."}`.
  Response& set_message(int status, std::string_view message);

  /// The server ends this call if the client has given up.
  void set_lease(const GivenLease& lease) { lease_ = lease; }
  const GivenLease& lease() const { return lease_; }

  /// Closes the connection after this response.
  Response& close_after();
  bool closes() const { return closes_; }

  /// The server sends the response of `late` instead of this one, and serves further requests meanwhile.
  void defer(std::shared_ptr<LateResponse> late, ResponseOrder order = ResponseOrder::of_requests) {
    late_ = std::move(late);
    order_ = order;
  }
  bool is_deferred() const { return late_ != nullptr; }
  ResponseOrder order() const { return order_; }
  std::shared_ptr<LateResponse> take_late() { return std::move(late_); }

  void clear();

  struct Framing {
    bool head_only = false;  ///< the request was HEAD
    bool keep_alive = true;  ///< the connection stays open after this response
    bool http_1_0 = false;   ///< the request was HTTP/1.0, which needs an explicit keep-alive
  };
  /// Appends the complete response to `out`.
  void append_to(TextBuffer& out, const Framing& framing) const;

 private:
  int status_ = 200;
  bool closes_ = false;
  ResponseOrder order_ = ResponseOrder::of_requests;
  std::shared_ptr<LateResponse> late_;
  GivenLease lease_;
  TextBuffer headers_;  ///< complete lines
  std::string body_;
};

}  // namespace starling::http
