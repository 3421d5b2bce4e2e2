/// Makes the strings of JSON fit for yaml-cpp.
#pragma once

#include <string>
#include <string_view>

namespace starling {

/// JSON writes a character above U+FFFF as two escapes (RFC 8259, section 7), which yaml-cpp refuses. This
/// makes one escape of each pair.
std::string with_joined_surrogates(std::string_view text);

}  // namespace starling
