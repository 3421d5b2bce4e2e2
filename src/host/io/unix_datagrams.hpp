/// Receives datagrams at a path in the file system. libuv has no such handle, so it only tells when there are
/// some to read.
#pragma once

#include <uv.h>

#include <array>
#include <cstddef>
#include <expected>
#include <span>
#include <string>

#include "io/handle.hpp"
#include "io/loop.hpp"
#include "io/unix_address.hpp"
#include "io/unix_socket.hpp"

namespace starling {

class UnixDatagrams {
 public:
  class Receiver {
   public:
    virtual void on_datagram(std::span<const std::byte> bytes) = 0;

   protected:
    ~Receiver() = default;
  };

  /// `loop` and `receiver` must outlive the socket.
  UnixDatagrams(Loop& loop, Receiver& receiver) : loop_(loop), receiver_(receiver) {}
  ~UnixDatagrams();
  UnixDatagrams(const UnixDatagrams&) = delete;
  UnixDatagrams& operator=(const UnixDatagrams&) = delete;

  /// Error: as `open_unix_socket`.
  std::expected<void, std::string> open(const UnixAddress& address);

 private:
  static constexpr std::size_t datagram_bytes_max = std::size_t{64} * 1024;  // as by UDP
  static constexpr int datagrams_per_turn_max = 64;  // others wait for the next turn of the loop

  void receive();

  Loop& loop_;
  Receiver& receiver_;
  Handle<uv_poll_t> poll_;
  UnixSocket socket_;
  std::array<std::byte, datagram_bytes_max> buffer_;
};

}  // namespace starling
