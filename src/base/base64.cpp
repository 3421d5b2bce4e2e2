#include "base/base64.hpp"

#include <absl/strings/escaping.h>
#include <sodium.h>

namespace starling {

namespace {
constexpr int url_text = sodium_base64_VARIANT_URLSAFE_NO_PADDING;
}  // namespace

void write_base64(std::span<const std::byte> bytes, std::string& out) {
  const std::size_t with_end = sodium_base64_encoded_len(bytes.size(), url_text);
  out.resize(with_end);
  sodium_bin2base64(out.data(), with_end, reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(),
                    url_text);
  out.resize(with_end - 1);  // without the NUL
}

std::string standard_base64(std::string_view bytes) {
  return absl::Base64Escape({bytes.data(), bytes.size()});
}

std::size_t read_base64(std::string_view text, std::span<std::byte> out) {
  std::size_t bytes = 0;
  const char* end = nullptr;
  const int failed = sodium_base642bin(reinterpret_cast<unsigned char*>(out.data()), out.size(), text.data(),
                                       text.size(), nullptr, &bytes, &end, url_text);
  return failed == 0 && end == text.data() + text.size() ? bytes : 0;
}

}  // namespace starling
