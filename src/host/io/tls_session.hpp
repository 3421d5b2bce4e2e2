/// One TLS connection, by OpenSSL, which reads from and writes to memory here.
///
/// Only the handshake of a server reads the socket itself. It takes no byte too many, so the first request
/// stays in the kernel, and the connection looks like a new one to the front end.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "io/stream_cipher.hpp"
#include "io/tls_context.hpp"

struct bio_st;
struct ssl_st;

namespace starling {

/// Names for ALPN, each after its length, the preferred one first.
inline constexpr std::string_view alpn_http1 = "\x08http/1.1\x08http/1.0";
inline constexpr std::string_view alpn_http2 = "\x02h2";
inline constexpr std::string_view alpn_http1_or_2 = "\x08http/1.1\x08http/1.0\x02h2";

class TlsSession final : public StreamCipher {
 public:
  /// `protocols`: one of the constants above. A client begins its handshake with the first `encrypt`.
  TlsSession(const TlsContext& context, std::string_view protocols);
  TlsSession(const TlsSession&) = delete;
  TlsSession& operator=(const TlsSession&) = delete;

  enum class Handshake : std::uint8_t {
    needs_input,
    done,
    unused,  ///< closed without a byte, as by a health check
    plain,   ///< the client does not speak TLS
    failed,
  };
  /// Goes on with the handshake of a server, as far as the input in `socket` reaches.
  Handshake accept(int socket);

  std::optional<std::string_view> decrypt(std::string_view received) override;
  bool encrypt(std::string_view plain) override;
  void end() override;
  bool has_ended() const override;
  /// Why the connection is broken.
  const std::string& error() const { return error_; }

  /// The callback of OpenSSL for ALPN.
  static int select_protocol(ssl_st* ssl, const unsigned char** chosen, unsigned char* chosen_bytes,
                             const unsigned char* offered, unsigned offered_bytes, void* data);

 private:
  static int on_read(bio_st* bio, char* into, int bytes_max);
  static int on_write(bio_st* bio, const char* from, int bytes);
  /// False if `result` of an OpenSSL call means more than that input is missing.
  bool survives(int result);

  std::unique_ptr<ssl_st, void (*)(ssl_st*)> ssl_;
  std::string_view protocols_;
  std::string_view input_;  // during `decrypt`
  int socket_ = -1;         // during `accept`
  std::size_t handshake_bytes_ = 0;
  char first_byte_ = 0;
  std::string early_;  // what a client has written before the end of its handshake
  std::string error_;
};

}  // namespace starling
