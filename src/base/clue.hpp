/// A fact about a secret value that only a node which sees the value can compute, such as the hash from which
/// the keys of a caller's counters follow. It tells nothing of the value (`callers/secret_callers.hpp`).
#pragma once

#include <cstdint>

#include "base/row_label.hpp"

namespace starling {

struct Clue {
  std::uint64_t question = 0;  ///< a hash that can be computed from fingerprints
  std::uint64_t answer = 0;
  std::uint32_t until_s = 0;  ///< how long it is needed, in seconds since the epoch
  RuleTag rule = {};          ///< whose room it takes

  friend bool operator==(const Clue&, const Clue&) = default;
};

}  // namespace starling
