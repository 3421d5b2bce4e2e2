#include "io/tls_session.hpp"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <sys/socket.h>

#include <cerrno>
#include <utility>

#include "base/check.hpp"
#include "base/endpoint.hpp"

namespace starling {
namespace {

/// A hello and a long chain of certificates have a tenth of this.
constexpr std::size_t handshake_bytes_max = std::size_t{128} * 1024;

const unsigned char* bytes_of(std::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}

}  // namespace

TlsSession::TlsSession(const TlsContext& context, std::string_view protocols)
    : ssl_(SSL_new(context.get()), &SSL_free), protocols_(protocols) {
  static const BIO_METHOD* const method = [] {
    BIO_METHOD* made = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "starling");
    BIO_meth_set_read(made, &on_read);
    BIO_meth_set_write(made, &on_write);
    BIO_meth_set_ctrl(made,
                      [](BIO*, int command, long, void*) { return command == BIO_CTRL_FLUSH ? 1L : 0L; });
    return made;
  }();
  BIO* bio = BIO_new(method);
  STARLING_CHECK(ssl_ != nullptr && bio != nullptr);
  BIO_set_data(bio, this);
  SSL_set_bio(ssl_.get(), bio, bio);
  if (context.options().is_server) {
    SSL_set_accept_state(ssl_.get());
    return;
  }
  SSL_set_connect_state(ssl_.get());
  SSL_set_alpn_protos(ssl_.get(), bytes_of(protocols), static_cast<unsigned>(protocols.size()));
  // SNI has neither addresses nor a final dot (RFC 6066, section 3).
  std::string name = context.options().peer_name;
  if (name.ends_with('.')) name.pop_back();
  if (!Address::parse(name)) SSL_set_tlsext_host_name(ssl_.get(), name.data());
}

int TlsSession::select_protocol(SSL* ssl, const unsigned char** chosen, unsigned char* chosen_bytes,
                                const unsigned char* offered, unsigned offered_bytes, void* /*data*/) {
  const std::string_view ours = static_cast<TlsSession*>(BIO_get_data(SSL_get_rbio(ssl)))->protocols_;
  unsigned char* found = nullptr;
  // Without a common one the front end finds out what the client speaks, and says what is wrong.
  if (SSL_select_next_proto(&found, chosen_bytes, bytes_of(ours), static_cast<unsigned>(ours.size()), offered,
                            offered_bytes) != OPENSSL_NPN_NEGOTIATED)
    return SSL_TLSEXT_ERR_NOACK;
  *chosen = found;
  return SSL_TLSEXT_ERR_OK;
}

int TlsSession::on_read(BIO* bio, char* into, int bytes_max) {
  auto& self = *static_cast<TlsSession*>(BIO_get_data(bio));
  BIO_clear_retry_flags(bio);
  if (self.socket_ >= 0) {
    if (self.handshake_bytes_ > handshake_bytes_max) return 0;
    const ssize_t count = recv(self.socket_, into, static_cast<std::size_t>(bytes_max), MSG_DONTWAIT);
    if (count < 0 && (errno == EAGAIN || errno == EINTR)) BIO_set_retry_read(bio);
    if (count > 0 && self.handshake_bytes_ == 0) self.first_byte_ = *into;
    if (count > 0) self.handshake_bytes_ += static_cast<std::size_t>(count);
    return static_cast<int>(count);
  }
  const std::size_t count = self.input_.copy(into, static_cast<std::size_t>(bytes_max));
  self.input_.remove_prefix(count);
  if (count > 0) return static_cast<int>(count);
  BIO_set_retry_read(bio);
  return -1;
}

int TlsSession::on_write(BIO* bio, const char* from, int bytes) {
  static_cast<TlsSession*>(BIO_get_data(bio))->output().append(from, static_cast<std::size_t>(bytes));
  return bytes;
}

bool TlsSession::survives(int result) {
  const int error = SSL_get_error(ssl_.get(), result);
  if (error == SSL_ERROR_NONE || error == SSL_ERROR_WANT_READ) return true;
  if (error == SSL_ERROR_ZERO_RETURN && SSL_is_init_finished(ssl_.get()) == 1) return true;
  error_ = take_tls_error();
  if (const long verified = SSL_get_verify_result(ssl_.get()); verified != X509_V_OK)
    error_.append(": ").append(X509_verify_cert_error_string(verified));
  return false;
}

TlsSession::Handshake TlsSession::accept(int socket) {
  socket_ = socket;
  const int result = SSL_do_handshake(ssl_.get());
  socket_ = -1;
  if (result == 1) return Handshake::done;
  if (survives(result)) return Handshake::needs_input;
  if (handshake_bytes_ == 0) return Handshake::unused;
  return first_byte_ == SSL3_RT_HANDSHAKE ? Handshake::failed : Handshake::plain;
}

std::optional<std::string_view> TlsSession::decrypt(std::string_view received) {
  if ((SSL_get_shutdown(ssl_.get()) & SSL_SENT_SHUTDOWN) != 0) return received;
  // One record may have begun in earlier input.
  thread_local std::string plain;
  if (const std::size_t most = received.size() + SSL3_RT_MAX_PACKET_SIZE; plain.size() < most)
    plain.resize(most);
  input_ = received;
  std::size_t used = 0;
  for (int count = 1; count > 0 && !input_.empty();) {
    count = SSL_read(ssl_.get(), &plain[used], static_cast<int>(plain.size() - used));
    if (count > 0)
      used += static_cast<std::size_t>(count);
    else if (!survives(count))
      break;
  }
  input_ = {};
  if (!error_.empty() || (!early_.empty() && !encrypt(std::exchange(early_, {})))) return std::nullopt;
  return std::string_view(plain.data(), used);
}

bool TlsSession::encrypt(std::string_view plain) {
  if (plain.empty()) return true;
  if (SSL_is_init_finished(ssl_.get()) != 1) {
    if (const int result = SSL_do_handshake(ssl_.get()); result != 1) {
      early_.append(plain);
      // A server is past its handshake: its client has stopped in the middle of another one.
      return survives(result) && SSL_is_server(ssl_.get()) == 0;
    }
  }
  const int result = SSL_write(ssl_.get(), plain.data(), static_cast<int>(plain.size()));
  if (result <= 0) error_ = take_tls_error();
  return result > 0;
}

void TlsSession::end() {
  if (!error_.empty() || (SSL_get_shutdown(ssl_.get()) & SSL_SENT_SHUTDOWN) != 0) return;
  if (SSL_shutdown(ssl_.get()) < 0) ERR_clear_error();
}

bool TlsSession::has_ended() const {
  return (SSL_get_shutdown(ssl_.get()) & SSL_RECEIVED_SHUTDOWN) != 0;
}

}  // namespace starling
