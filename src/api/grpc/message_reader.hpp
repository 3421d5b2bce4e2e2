/// Assembles the single message of a gRPC request from its bytes, wherever DATA frames split them.
///
/// On the wire a message is one byte of flags (0, or 1 for compressed), four bytes of length, most
/// significant first, and that many bytes (gRPC over HTTP/2, "Length-Prefixed-Message"). The first five bytes
/// show whether a message is acceptable; if it is not, nothing of it is kept.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace starling::grpc {

inline constexpr std::size_t message_prefix_bytes = 5;

class MessageReader {
 public:
  enum class State : std::uint8_t {
    empty,       ///< no byte has arrived
    partial,     ///< some bytes are missing
    whole,       ///< the message is complete
    too_many,    ///< there are bytes after the message
    compressed,  ///< the flag says so
    bad_flag,    ///< neither 0 nor 1
    too_large,   ///< its length is above the bound
  };

  /// Adds the next bytes of the request. In state `too_many` and the states after it they are ignored.
  State take(std::string_view bytes, std::size_t message_bytes_max);
  State state() const { return state_; }
  /// The message, once it is whole.
  std::string_view message() const { return message_; }
  /// The length of the message, once its prefix has arrived.
  std::size_t length() const { return length_; }
  std::size_t buffered_bytes() const { return message_.size(); }

  /// Drops the message but not the state. Keeps at most `kept_bytes_max` of memory.
  void drop_message(std::size_t kept_bytes_max);
  /// Prepares for another call. Keeps at most `kept_bytes_max` of memory.
  void reset(std::size_t kept_bytes_max);

 private:
  State read_prefix(std::size_t message_bytes_max);

  State state_ = State::empty;
  std::size_t prefix_bytes_ = 0;  ///< read so far
  std::size_t length_ = 0;
  std::array<unsigned char, message_prefix_bytes> prefix_{};
  std::string message_;
};

/// Writes the prefix of a message of `bytes` bytes to `prefix`.
void write_prefix(char* prefix, std::size_t bytes);

}  // namespace starling::grpc
