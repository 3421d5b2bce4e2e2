/// The short text that stands for a secret value, such as an API key: "fp~" and 16 hex digits.
///
/// It is SipHash-2-4 under a fixed key, so it is the same in every cluster and needs no node to compute. The
/// keys of counters are the same function of the value, so a fingerprint tells no more about it than they do.
/// A decision under a rule with overrides by fingerprint computes one; SHA-256 would take several times as
/// long as the whole decision.
#pragma once

#include <starling/request.hpp>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace starling {

struct Fingerprint {
  static constexpr std::string_view prefix = "fp~";
  static constexpr std::size_t text_bytes = prefix.size() + 16;

  std::uint64_t value = 0;

  static Fingerprint of(std::string_view secret);
  /// Of the entry's value, or of the value for which it stands in.
  static Fingerprint of_value(const Entry& entry);
  /// The same for the value that distinguishes callers (`Entry::counted_as`).
  static Fingerprint of_caller(const Entry& entry);
  /// What an operator means by a text, which is a value or a fingerprint. Never for the text of a client.
  static Fingerprint meant_by(std::string_view text);

  static std::optional<Fingerprint> parse(std::string_view text);
  std::string text() const;

  friend bool operator==(Fingerprint, Fingerprint) = default;
};

inline bool is_fingerprint(std::string_view text) {
  return text.size() == Fingerprint::text_bytes && text.starts_with(Fingerprint::prefix) &&
         Fingerprint::parse(text).has_value();
}

/// The error for a text that begins like a fingerprint and is none; else empty.
std::string fingerprint_fault(std::string_view text);

}  // namespace starling
