/// Says which entries of a request are secrets: those that their front end has marked, and those with certain
/// keys. The settings `--secret-keys` and `--show-secrets` are in here.
#pragma once

#include <starling/request.hpp>

#include <array>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/fingerprint.hpp"

namespace starling {

class SecretKeys {
 public:
  /// With the keys that are named like headers of credentials.
  SecretKeys();

  /// All values of this key are secret. Case does not matter, and `_` is the same as `-`.
  void add(std::string_view key);
  /// Some values of this key arrive marked as secret.
  void add_partly(std::string_view key) { partly_.emplace_back(key); }
  void set_shown(bool shown) { shown_ = shown; }

  /// Every entry of every request comes here, so most keys are ruled out by first letter and length.
  bool has(std::string_view key) const {
    return !key.empty() && (lengths_[letter_of(key)] & length_bit(key)) != 0 && is_listed(key);
  }
  bool has_partly(std::string_view key) const;
  bool are_shown() const { return shown_; }

  bool is_secret(const Entry& entry) const {
    return entry.is_secret || has(entry.key) || is_fingerprint(entry.value);
  }
  /// True if its fingerprint is shown instead of the value. That is always so for a client that sends a
  /// fingerprint as its value, or operators would take it for another caller.
  bool hides(const Entry& entry) const {
    if (entry.is_stand_in || is_fingerprint(entry.value)) return true;
    return !shown_ && !entry.value.empty() && is_secret(entry);
  }

 private:
  static std::size_t letter_of(std::string_view key) { return static_cast<unsigned char>(key[0]) % 32U; }
  static std::uint32_t length_bit(std::string_view key) { return 1U << (key.size() % 32U); }
  bool is_listed(std::string_view key) const;

  std::array<std::uint32_t, 32> lengths_{};
  std::vector<std::string> keys_;
  std::vector<std::string> partly_;
  bool shown_ = false;
};

/// True for Authorization, Cookie, X-Api-Key and the like.
bool is_credential_header(std::string_view name);

/// For a value that may or may not be a secret: false for short names, addresses, networks and mail
/// addresses.
bool looks_like_credential(std::string_view value);
/// For the log. A gateway can mark any key as secret, and a node learns that only from its first check. So
/// only the values of a few keys are known to be harmless. `key` is empty if the value has none.
bool may_be_credential(std::string_view key, std::string_view value);

/// Marks the entries whose keys are in `list`, which has commas between them.
void mark_secrets(std::string_view list, std::span<Entry> entries);

}  // namespace starling
