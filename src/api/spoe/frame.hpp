/// Reads and writes the frames of SPOP 2.0, the protocol by which HAProxy asks an agent (its doc/SPOE.txt,
/// 3).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/text_buffer.hpp"

namespace starling::spoe {

inline constexpr std::size_t length_bytes = 4;  ///< before each frame
inline constexpr std::size_t frame_bytes_min = 256;
/// Four times HAProxy's default, for a raised `tune.bufsize`.
inline constexpr std::size_t frame_bytes_max = std::size_t{64} * 1024 - length_bytes;
/// Type, flags and two ids.
inline constexpr std::size_t frame_head_bytes_max = 25;
inline constexpr std::uint32_t final_flag = 1;

enum class FrameType : std::uint8_t {
  haproxy_hello = 1,
  haproxy_disconnect = 2,
  notify = 3,
  agent_hello = 101,
  agent_disconnect = 102,
  ack = 103,
};

struct FrameHead {
  FrameType type = FrameType::ack;
  std::uint32_t flags = final_flag;
  std::uint64_t stream_id = 0;
  std::uint64_t frame_id = 0;
};

enum class ValueType : std::uint8_t {
  null,
  boolean,
  int32,
  uint32,
  int64,
  uint64,
  ipv4,
  ipv6,
  string,
  binary
};

struct Value {
  ValueType type = ValueType::null;
  std::uint64_t number = 0;  ///< also a boolean; a negative one in two's complement
  std::string_view bytes;    ///< a text, or the 4 or 16 bytes of an address
};

/// After a failure it returns zeros and empty texts, and is at its end. So one look at `failed` suffices.
class FrameReader {
 public:
  explicit FrameReader(std::string_view bytes) : rest_(bytes) {}

  FrameHead head();
  std::uint8_t byte();
  std::uint32_t fixed32();
  std::uint64_t varint();
  std::string_view name();
  Value value();

  bool at_end() const { return rest_.empty(); }
  bool failed() const { return failed_; }

 private:
  std::string_view take(std::uint64_t count);
  void fail();

  std::string_view rest_;
  bool failed_ = false;
};

void append_varint(TextBuffer& out, std::uint64_t number);
void append_name(TextBuffer& out, std::string_view name);
void append_value(TextBuffer& out, std::string_view text);
void append_value(TextBuffer& out, std::uint32_t number);
/// With its length.
void append_frame(TextBuffer& out, const FrameHead& head, std::string_view payload);

}  // namespace starling::spoe
