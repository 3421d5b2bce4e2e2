/// Certificates and settings for TLS connections, of a server or of a client.
///
/// A context never changes. Renewed certificates make a new one, and connections keep the one that they
/// began with, so none is lost.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <string>

struct ssl_ctx_st;

namespace starling {

/// Three files in PEM format, as paths or as contents. Each may be empty.
struct TlsFiles {
  std::string certificate;  ///< followed by intermediate ones
  std::string key;
  /// A server demands a certificate that one of these has signed. A client without any trusts the system's.
  std::string authorities;

  friend bool operator==(const TlsFiles&, const TlsFiles&) = default;
};

/// Blocks. Error: one line that names the file.
std::expected<TlsFiles, std::string> read_tls_files(const TlsFiles& paths);

class TlsContext {
 public:
  struct Options {
    TlsFiles paths;
    bool is_server = false;
    bool needs_1_3 = false;  ///< otherwise 1.2 is the oldest version
    std::string peer_name;   ///< that the other side's certificate must have; empty, for a server: any
    bool trusts_all = false;  ///< a client accepts any certificate, as with `curl -k`
  };
  /// Seconds since the epoch; both 0 without a certificate.
  struct Validity {
    std::int64_t from_s = 0;
    std::int64_t until_s = 0;
  };

  /// Error: one line that names the file.
  static std::expected<TlsContext, std::string> make(const Options& options, const TlsFiles& contents);
  /// Reads the files first.
  static std::expected<TlsContext, std::string> load(const Options& options);

  ssl_ctx_st* get() const { return context_.get(); }
  const Options& options() const { return options_; }
  Validity validity() const;

 private:
  std::shared_ptr<ssl_ctx_st> context_;
  Options options_;
};

/// Takes the reason of the last failure in this thread from OpenSSL.
std::string take_tls_error();

}  // namespace starling
