/// Reads the key file, whose keys encrypt and authenticate ("seal") the packets between nodes, and creates
/// new keys.
///
///     # The first entry is used for sending; all entries are accepted.
///     q83vEjRWeJC...=           a key: 32 random bytes in base64, as `starling keygen` prints it
///     plain                     packets that are not sealed; for the change from a cluster without keys
///
/// One mistake makes the whole file invalid. Messages name the file and the line, what was expected and what
/// to do. They never quote the content: half a key in a log would make the key easy to guess.
#pragma once

#include <array>
#include <cstddef>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "wire/key_ring.hpp"

namespace starling {

inline constexpr std::size_t key_file_bytes_max = std::size_t{16} * 1024;
/// Length of a key in base64, with padding.
inline constexpr std::size_t key_text_bytes = (wire::master_key_bytes + 2) / 3 * 4;

/// Reads and parses the file. Blocks; may be called on any thread. Error: one line of text.
std::expected<wire::KeyRing, std::string> read_key_file(const std::string& path);

/// `name`: used as the file name in messages.
std::expected<wire::KeyRing, std::string> parse_keys(std::string_view text, const std::string& name);

/// A new random key as a line for the key file. The destructor wipes it from memory.
class NewKey {
 public:
  NewKey();
  ~NewKey();
  NewKey(const NewKey&) = delete;
  NewKey& operator=(const NewKey&) = delete;

  /// With a line end.
  std::string_view line() const { return {text_.data(), key_text_bytes + 1}; }

 private:
  std::array<char, key_text_bytes + 1> text_{};
};

/// The id in hexadecimal: "ab12cd34".
std::string to_text(wire::KeyId id);
/// The entries in the order of the file, for logs: "ab12cd34,plain".
std::string to_text(const std::vector<wire::KeyId>& ids, wire::PlainPackets plain);
std::string to_text(const wire::KeyRing& ring);

}  // namespace starling
