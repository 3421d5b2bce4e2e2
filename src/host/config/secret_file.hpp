/// Reads a file that contains a secret: the token of the admin API, or the gossip keys.
///
/// A file that every user of the machine can read is refused, not only warned about, because its secret
/// protects nothing. Symlinks are followed, as Kubernetes Secrets need them. Anything but a regular file is
/// refused without blocking. Messages never contain any of the content.
#pragma once

#include <cstddef>
#include <expected>
#include <string>
#include <string_view>

namespace starling {

/// Text that is wiped from memory by the destructor. It can be moved but not copied.
class SecretText {
 public:
  SecretText() = default;
  /// Allocates `bytes` zero bytes.
  explicit SecretText(std::size_t bytes) : text_(bytes, '\0') {}
  ~SecretText();
  SecretText(SecretText&& other) noexcept { text_.swap(other.text_); }
  SecretText& operator=(SecretText&& other) noexcept {
    text_.swap(other.text_);
    return *this;
  }
  SecretText(const SecretText&) = delete;
  SecretText& operator=(const SecretText&) = delete;

  char* data() { return text_.data(); }
  std::size_t size() const { return text_.size(); }
  std::string_view view() const { return text_; }
  /// Keeps the first `bytes` and wipes the rest.
  void cut(std::size_t bytes);

 private:
  std::string text_;
};

struct SecretFileOptions {
  std::string_view expected;  ///< for messages, such as "a file with one line"
  /// Reads at most this much. Choose one byte more than is allowed, to detect a file that is too long.
  std::size_t bytes_max = 0;
  std::string_view mode_hint;  ///< for messages about the file mode: additional advice
};

/// Blocks; may be called on any thread. Error: one line that names the file, what was expected and what was
/// found.
std::expected<SecretText, std::string> read_secret_file(const std::string& path,
                                                        const SecretFileOptions& options);

}  // namespace starling
