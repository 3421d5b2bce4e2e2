#include "spoe/session.hpp"

#include <algorithm>

#include "base/trimmed.hpp"

namespace starling::spoe {
namespace {

bool lists_version_2(std::string_view versions) {
  while (!trimmed(versions).starts_with("2.")) {
    const std::size_t comma = versions.find(',');
    if (comma == std::string_view::npos) return false;
    versions.remove_prefix(comma + 1);
  }
  return true;
}

template <class Content>
void append_item(TextBuffer& out, std::string_view name, Content content) {
  append_name(out, name);
  append_value(out, content);
}

}  // namespace

std::size_t Session::serve_one(std::string_view input, TextBuffer& output) {
  if (has_ended_) return input.size();
  if (input.size() < length_bytes) return 0;
  const std::size_t bytes = FrameReader(input).fixed32();
  if (bytes > frame_bytes_max_) {
    disconnect(Status::too_big,
               "expected a frame within max-frame-size; this port is for HAProxy's SPOE only", output);
    return input.size();
  }
  if (input.size() - length_bytes < bytes) return 0;
  FrameReader frame(input.substr(length_bytes, bytes));
  on_frame(frame, output);
  if (frame.failed()) disconnect(Status::invalid, "expected a frame of SPOP 2.0, found other bytes", output);
  return length_bytes + bytes;
}

void Session::end(TextBuffer& output) {
  is_ending_ = true;
  if (waiting_.empty()) disconnect(Status::normal, "normal", output);
}

void Session::on_frame(FrameReader& frame, TextBuffer& output) {
  const FrameHead head = frame.head();
  if (frame.failed()) return;
  if (head.type == FrameType::haproxy_disconnect) return disconnect(Status::normal, "normal", output);
  if ((head.flags & final_flag) == 0)
    return disconnect(Status::fragmented, "expected a whole frame, found a fragment", output);
  if ((head.type == FrameType::haproxy_hello) == is_greeted_)
    return disconnect(Status::invalid, "expected one hello, as the first frame", output);
  if (!is_greeted_) return on_hello(frame, output);
  if (head.type != FrameType::notify) return;  // of a later version
  if (is_ending_) return;
  const std::string_view actions = agent_.answer(frame, frame_bytes_max_ - frame_head_bytes_max);
  if (frame.failed()) return;
  ++tally_.requests;
  leases_.add(agent_.lease());
  const FrameHead ack{.stream_id = head.stream_id, .frame_id = head.frame_id};
  agent_.is_late() ? await_actions(ack) : append_frame(output, ack, actions);
}

void Session::await_actions(const FrameHead& ack) {
  const auto place = waiting_.insert(waiting_.end(), agent_.later());
  (*place)->deliver_to([this, place, ack, on_late = on_late_](std::string_view actions) {
    waiting_.erase(place);
    leases_.add(agent_.lease());
    TextBuffer frames;
    append_frame(frames, ack, actions);
    if (is_ending_) end(frames);
    on_late(frames.view());
  });
}

void Session::on_hello(FrameReader& items, TextBuffer& output) {
  bool has_version = false;
  bool is_health_check = false;
  std::uint64_t offered_bytes = 0;
  while (!items.at_end()) {
    const std::string_view name = items.name();
    const Value value = items.value();
    if (name == "supported-versions") has_version = lists_version_2(value.bytes);
    if (name == "max-frame-size") offered_bytes = value.number;
    if (name == "healthcheck") is_health_check = value.number != 0;
  }
  if (items.failed()) return;
  if (!has_version) return disconnect(Status::bad_version, "expected 2.0 among supported-versions", output);
  if (offered_bytes < frame_bytes_min)
    return disconnect(Status::bad_frame_size, "expected a max-frame-size of at least 256", output);
  if (is_health_check && !agent_.ready())
    return disconnect(Status::no_resource, "not ready: the node starts or shuts down", output);

  frame_bytes_max_ = std::min<std::uint64_t>(offered_bytes, frame_bytes_max);
  TextBuffer hello;
  append_item(hello, "version", "2.0");
  append_item(hello, "max-frame-size", static_cast<std::uint32_t>(frame_bytes_max_));
  append_item(hello, "capabilities", "pipelining");
  append_frame(output, {.type = FrameType::agent_hello}, hello.view());
  is_greeted_ = true;
  has_ended_ = is_health_check;
}

void Session::disconnect(Status status, std::string_view message, TextBuffer& output) {
  if (has_ended_) return;
  has_ended_ = true;
  waiting_.clear();
  if (status == Status::too_big) tally_.add(Fault::frame_too_large);
  if (status == Status::invalid || status == Status::fragmented) tally_.add(Fault::malformed_frame);
  if (status == Status::bad_version || status == Status::bad_frame_size) tally_.add(Fault::hello_refused);
  TextBuffer goodbye;
  append_item(goodbye, "status-code", static_cast<std::uint32_t>(status));
  append_item(goodbye, "message", message);
  append_frame(output, {.type = FrameType::agent_disconnect}, goodbye.view());
}

}  // namespace starling::spoe
