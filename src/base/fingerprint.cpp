#include "base/fingerprint.hpp"

#include <fmt/format.h>

#include "base/shown_text.hpp"
#include "base/sip_hash.hpp"

namespace starling {

Fingerprint Fingerprint::of(std::string_view secret) {
  // The bytes of "starling secrets". Fingerprints are in files and scripts, so this must never change.
  constexpr SipHash::Key key{0x676e696c72617473, 0x7374657263657320};
  return {SipHash(key).finish(secret)};
}

Fingerprint Fingerprint::of_value(const Entry& entry) {
  return entry.is_stand_in ? meant_by(entry.counted_as) : of(entry.value);
}

Fingerprint Fingerprint::of_caller(const Entry& entry) {
  return entry.is_stand_in || entry.counted_as.empty() ? of_value(entry) : of(entry.counted_as);
}

Fingerprint Fingerprint::meant_by(std::string_view text) {
  const auto parsed = parse(text);
  return parsed ? *parsed : of(text);
}

std::optional<Fingerprint> Fingerprint::parse(std::string_view text) {
  if (text.size() != text_bytes || !text.starts_with(prefix)) return std::nullopt;
  Fingerprint parsed;
  for (const char c : text.substr(prefix.size())) {
    const bool is_digit = c >= '0' && c <= '9';
    if (!is_digit && (c < 'a' || c > 'f')) return std::nullopt;
    parsed.value = parsed.value << 4U | static_cast<std::uint64_t>(is_digit ? c - '0' : c - 'a' + 10);
  }
  return parsed;
}

std::string Fingerprint::text() const {
  // Each new caller needs one, and fmt would take longer than the hash.
  std::string out(text_bytes, '0');
  prefix.copy(out.data(), prefix.size());
  std::size_t at = text_bytes;
  for (std::uint64_t rest = value; rest != 0; rest >>= 4U) out[--at] = "0123456789abcdef"[rest & 15U];
  return out;
}

std::string fingerprint_fault(std::string_view text) {
  if (!text.starts_with(Fingerprint::prefix) || is_fingerprint(text)) return {};
  return fmt::format("expected a fingerprint, {} and 16 hex digits in lower case, found {}; copy all of it",
                     Fingerprint::prefix, in_quotes(text));
}

}  // namespace starling
