#include "io/tls_context.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <ctime>
#include <limits>
#include <string_view>
#include <system_error>
#include <vector>

#include "base/endpoint.hpp"
#include "io/tls_session.hpp"

namespace starling {
namespace {

/// All public authorities together have a quarter of a MiB.
constexpr std::size_t pem_bytes_max = std::size_t{4} << 20;

using Bio = std::unique_ptr<BIO, decltype(&BIO_free)>;
using Certificate = std::unique_ptr<X509, decltype(&X509_free)>;

std::unexpected<std::string> bad_pem(const std::string& path, std::string_view expected,
                                     std::string_view found) {
  ERR_clear_error();
  return std::unexpected(fmt::format("{}: expected {}, found {}", path, expected, found));
}

std::expected<std::string, std::string> read_pem(const std::string& path) {
  std::string text;
  if (path.empty()) return text;
  const int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  std::array<char, 16384> piece{};
  ssize_t count = -1;
  while (file >= 0 && text.size() <= pem_bytes_max && (count = ::read(file, piece.data(), piece.size())) > 0)
    text.append(piece.data(), static_cast<std::size_t>(count));
  const int error = errno;
  if (file >= 0) ::close(file);
  if (count < 0)
    return bad_pem(path, "a PEM file", "none that can be read: " + std::generic_category().message(error));
  if (count > 0) return bad_pem(path, "a PEM file of at most 4 MiB", "a larger one");
  return text;
}

Bio bio_of(const std::string& text) {
  return {BIO_new_mem_buf(text.data(), static_cast<int>(text.size())), &BIO_free};
}

/// OpenSSL would ask on the terminal.
int no_password(char* /*into*/, int /*size*/, int /*is_writing*/, void* /*data*/) {
  return -1;
}

std::expected<std::vector<Certificate>, std::string> certificates_in(const Bio& bio,
                                                                     const std::string& path) {
  std::vector<Certificate> all;
  while (X509* next = PEM_read_bio_X509(bio.get(), nullptr, no_password, nullptr))
    all.emplace_back(next, &X509_free);
  constexpr std::string_view expected = "certificates in PEM format (-----BEGIN CERTIFICATE-----)";
  if (ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE)
    return bad_pem(path, expected, "a damaged or incomplete one");
  if (all.empty()) return bad_pem(path, expected, "none; `openssl x509 -inform der` converts a binary file");
  ERR_clear_error();
  return all;
}

std::expected<void, std::string> use_identity(SSL_CTX* context, const TlsContext::Options& options,
                                              const TlsFiles& contents) {
  const TlsFiles& paths = options.paths;
  if (paths.certificate.empty()) return {};
  const auto chain = certificates_in(bio_of(contents.certificate), paths.certificate);
  if (!chain) return std::unexpected(chain.error());
  bool is_usable = SSL_CTX_use_certificate(context, chain->front().get()) == 1;
  for (std::size_t i = 1; is_usable && i < chain->size(); ++i)
    is_usable = SSL_CTX_add1_chain_cert(context, (*chain)[i].get()) == 1;
  if (!is_usable)
    return bad_pem(paths.certificate, "a certificate that can be used", "this: " + take_tls_error());
  const std::string& key_path = paths.key.empty() ? paths.certificate : paths.key;
  const Bio bio = bio_of(paths.key.empty() ? contents.certificate : contents.key);
  const std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)> key(
      PEM_read_bio_PrivateKey(bio.get(), nullptr, no_password, nullptr), &EVP_PKEY_free);
  if (!key)
    return bad_pem(key_path, "a private key in PEM format without a password",
                   "none; name the file of the key, or remove its password with `openssl pkey`");
  if (SSL_CTX_use_PrivateKey(context, key.get()) != 1 || SSL_CTX_check_private_key(context) != 1)
    return bad_pem(key_path, "the key of the first certificate in " + paths.certificate, "another one");
  return {};
}

std::expected<void, std::string> use_authorities(SSL_CTX* context, const TlsContext::Options& options,
                                                 const TlsFiles& contents) {
  const std::string& path = options.paths.authorities;
  if (options.is_server ? path.empty() : options.trusts_all) return {};
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
  X509_VERIFY_PARAM* checks = SSL_CTX_get0_param(context);
  X509_VERIFY_PARAM_set_flags(checks, X509_V_FLAG_PARTIAL_CHAIN);  // an intermediate one will do, as in Go
  // RFC 9525, sections 2 and 6.3: the common name is no name, and a wildcard is a whole label.
  X509_VERIFY_PARAM_set_hostflags(checks,
                                  X509_CHECK_FLAG_NEVER_CHECK_SUBJECT | X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
  if (const std::string& name = options.peer_name; !name.empty()) {
    // OpenSSL would take it for any name in that domain.
    if (name.starts_with('.')) return bad_pem(name, "a host name or an address", "a leading dot");
    const int is_set =
        Address::parse(name)
            ? X509_VERIFY_PARAM_set1_ip_asc(checks, name.c_str())
            : X509_VERIFY_PARAM_set1_host(checks, name.c_str(), name.size() - (name.ends_with('.') ? 1 : 0));
    if (is_set != 1) return bad_pem(name, "a host name or an address", "neither");
  }
  if (path.empty()) {
    SSL_CTX_set_default_verify_paths(context);
    // The paths in a static binary are those of the distribution that has built it.
    for (const char* bundle : {"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt"})
      if (SSL_CTX_load_verify_file(context, bundle) == 1) break;
    ERR_clear_error();
    return {};
  }
  const auto all = certificates_in(bio_of(contents.authorities), path);
  if (!all) return std::unexpected(all.error());
  for (const Certificate& each : *all) X509_STORE_add_cert(SSL_CTX_get_cert_store(context), each.get());
  return {};
}

std::int64_t seconds_of(const ASN1_TIME* time) {
  std::tm parts{};
  return ASN1_TIME_to_tm(time, &parts) == 1 ? timegm(&parts) : 0;
}

/// Writes into a new ticket when the first of the client's certificates expires. A resumed session has
/// no chain, and keeps the time of its ticket.
int on_new_ticket(SSL* connection, void* /*data*/) {
  const auto* chain = SSL_get0_verified_chain(connection);
  if (chain == nullptr) return 1;
  std::int64_t until_s = std::numeric_limits<std::int64_t>::max();
  for (int i = 0; i < sk_X509_num(chain); ++i)
    until_s = std::min(until_s, seconds_of(X509_get0_notAfter(sk_X509_value(chain, i))));
  return SSL_SESSION_set1_ticket_appdata(SSL_get_session(connection), &until_s, sizeof until_s);
}

/// OpenSSL verifies no certificate when a session resumes. Without the ticket there is a full handshake.
SSL_TICKET_RETURN on_ticket(SSL* /*connection*/, SSL_SESSION* session, const unsigned char* /*key_name*/,
                            std::size_t /*key_name_bytes*/, SSL_TICKET_STATUS status, void* /*data*/) {
  if (status != SSL_TICKET_SUCCESS && status != SSL_TICKET_SUCCESS_RENEW)
    return SSL_TICKET_RETURN_IGNORE_RENEW;
  void* written = nullptr;
  std::size_t bytes = 0;
  std::int64_t until_s = 0;
  if (SSL_SESSION_get0_ticket_appdata(session, &written, &bytes) == 1 && bytes == sizeof until_s)
    std::memcpy(&until_s, written, bytes);
  if (SSL_SESSION_get0_peer(session) != nullptr && std::time(nullptr) >= until_s)
    return SSL_TICKET_RETURN_IGNORE_RENEW;
  return status == SSL_TICKET_SUCCESS ? SSL_TICKET_RETURN_USE : SSL_TICKET_RETURN_USE_RENEW;
}

}  // namespace

std::string take_tls_error() {
  const char* reason = ERR_reason_error_string(ERR_peek_error());
  ERR_clear_error();
  return reason != nullptr ? reason : "the connection was closed";
}

std::expected<TlsFiles, std::string> read_tls_files(const TlsFiles& paths) {
  TlsFiles contents;
  for (const auto file : {&TlsFiles::certificate, &TlsFiles::key, &TlsFiles::authorities}) {
    auto text = read_pem(paths.*file);
    if (!text) return std::unexpected(text.error());
    contents.*file = std::move(*text);
  }
  return contents;
}

std::expected<TlsContext, std::string> TlsContext::make(const Options& options, const TlsFiles& contents) {
  // The system's openssl.cnf is for another version, and may name modules that a static binary cannot load.
  OPENSSL_init_ssl(OPENSSL_INIT_NO_LOAD_CONFIG | OPENSSL_INIT_NO_ATEXIT, nullptr);
  ERR_clear_error();
  TlsContext made;
  made.options_ = options;
  made.context_.reset(SSL_CTX_new(TLS_method()), &SSL_CTX_free);
  SSL_CTX* context = made.get();
  if (context == nullptr) return std::unexpected("cannot start TLS: " + take_tls_error());
  SSL_CTX_set_min_proto_version(context, options.needs_1_3 ? TLS1_3_VERSION : TLS1_2_VERSION);
  // HTTP/2 forbids other ciphers, and renegotiation (RFC 9113, section 9.2).
  SSL_CTX_set_cipher_list(context, "ECDHE+AESGCM:ECDHE+CHACHA20");
  SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION);
  SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
  // Sessions resume by tickets, which take no memory here. With client certificates that needs an id.
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(context, 1);
  SSL_CTX_set_session_ticket_cb(context, on_new_ticket, on_ticket, nullptr);
  constexpr unsigned char id = 1;
  SSL_CTX_set_session_id_context(context, &id, 1);
  SSL_CTX_set_alpn_select_cb(context, &TlsSession::select_protocol, nullptr);
  if (const auto used = use_identity(context, options, contents); !used) return std::unexpected(used.error());
  if (const auto used = use_authorities(context, options, contents); !used)
    return std::unexpected(used.error());
  return made;
}

std::expected<TlsContext, std::string> TlsContext::load(const Options& options) {
  const auto contents = read_tls_files(options.paths);
  if (!contents) return std::unexpected(contents.error());
  return make(options, *contents);
}

TlsContext::Validity TlsContext::validity() const {
  const X509* certificate = SSL_CTX_get0_certificate(get());
  if (certificate == nullptr) return {};
  return {.from_s = seconds_of(X509_get0_notBefore(certificate)),
          .until_s = seconds_of(X509_get0_notAfter(certificate))};
}

}  // namespace starling
