#include "base/letter_case.hpp"

#include <absl/strings/ascii.h>
#include <absl/strings/match.h>

namespace starling {

std::string lower_case(std::string_view text) {
  return absl::AsciiStrToLower({text.data(), text.size()});
}

bool same_word(std::string_view a, std::string_view b) {
  return absl::EqualsIgnoreCase({a.data(), a.size()}, {b.data(), b.size()});
}

}  // namespace starling
