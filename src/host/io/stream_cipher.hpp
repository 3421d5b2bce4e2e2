/// What a connection needs to know of TLS: bytes go in, bytes come out. It does no I/O.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace starling {

class StreamCipher {
 public:
  virtual ~StreamCipher() = default;

  /// Takes all of `received`. The result may be empty, and is valid until the next call in this thread.
  /// Nothing: the connection is broken.
  virtual std::optional<std::string_view> decrypt(std::string_view received) = 0;
  /// False: the connection is broken.
  virtual bool encrypt(std::string_view plain) = 0;
  /// Tells the other side that nothing follows. `decrypt` then returns its input, which is only discarded.
  virtual void end() = 0;
  /// True if the other side has said so.
  virtual bool has_ended() const = 0;

  /// Each call above may add to it. The caller sends it, and removes what it has sent.
  std::string& output() { return output_; }

 private:
  std::string output_;
};

}  // namespace starling
