/// The key by which rules name the second or a later entry of a descriptor with the same key. Envoy sends
/// such descriptors, for example for two `generic_key` actions.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace starling {

/// `number` counts from 1, and is at least 2.
inline std::string repeated_key(std::string_view key, std::size_t number) {
  return std::string(key) + '#' + std::to_string(number);
}

}  // namespace starling
