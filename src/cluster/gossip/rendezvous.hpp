/// Lets all nodes choose the same node for a key, without a message: the one with the highest mix of the key
/// and its origin.
///
/// Source: Thaler and Ravishankar, "Using name-based mappings to increase hit rates" (1998).
#pragma once

#include <cstdint>

namespace starling {

/// The finalizer of SplitMix64. All nodes must compute the same.
constexpr std::uint64_t rendezvous_mix(std::uint64_t value) {
  value = (value ^ value >> 30U) * 0xBF58'476D'1CE4'E5B9;
  value = (value ^ value >> 27U) * 0x94D0'49BB'1331'11EB;
  return value ^ value >> 31U;
}

}  // namespace starling
