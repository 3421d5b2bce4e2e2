#include "base/secret_keys.hpp"

#include <algorithm>

#include "base/endpoint.hpp"

#include "base/listed_entries.hpp"

namespace starling {
namespace {

char folded(char c) {
  if (c == '_') return '-';
  return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
}

}  // namespace

SecretKeys::SecretKeys() {
  for (const std::string_view key : {"api-key", "apikey", "x-api-key", "x-goog-api-key", "authorization",
                                     "proxy-authorization", "cookie", "ocp-apim-subscription-key"})
    add(key);
}

void SecretKeys::add(std::string_view key) {
  if (key.empty()) return;
  lengths_[letter_of(key)] |= length_bit(key);
  for (char& c : keys_.emplace_back(key)) c = folded(c);
}

bool SecretKeys::is_listed(std::string_view key) const {
  return std::any_of(keys_.begin(), keys_.end(), [&](const std::string& listed) {
    return std::equal(listed.begin(), listed.end(), key.begin(), key.end(),
                      [](char a, char b) { return a == folded(b); });
  });
}

bool SecretKeys::has_partly(std::string_view key) const {
  return std::find(partly_.begin(), partly_.end(), key) != partly_.end();
}

bool is_credential_header(std::string_view name) {
  constexpr std::array<std::string_view, 12> endings{
      "authorization", "cookie",       "apikey", "subscriptionkey", "accesskey", "authkey",
      "secretkey",     "functionskey", "appkey", "token",           "secret",    "password"};
  std::string letters;
  for (const char c : name)
    if (folded(c) != '-') letters += folded(c);
  return std::any_of(endings.begin(), endings.end(),
                     [&](std::string_view ending) { return letters.ends_with(ending); });
}

bool looks_like_credential(std::string_view value) {
  constexpr std::size_t credential_bytes_min = 12;
  if (value.size() < credential_bytes_min) return false;
  const std::size_t at = value.find('@');
  const bool is_mail = at != std::string_view::npos && value.find('.', at) != std::string_view::npos &&
                       value.find_first_of(" =:") == std::string_view::npos;
  return !is_mail && !Address::parse(value.substr(0, value.find('/')));
}

bool may_be_credential(std::string_view key, std::string_view value) {
  const bool is_harmless = key == "host" || key == "path" || key == "model";
  return !is_harmless && !is_fingerprint(value) && looks_like_credential(value);
}

void mark_secrets(std::string_view list, std::span<Entry> entries) {
  for_each_listed(list, entries, [](Entry& entry) { entry.is_secret = true; });
}

}  // namespace starling
