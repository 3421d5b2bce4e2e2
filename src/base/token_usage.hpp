/// What a language model says about one call: its tokens by kind, and its own name. Prices make money of it.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.hpp"

namespace starling {

inline constexpr std::size_t model_bytes_max = 256;

struct TokenUsage {
  std::optional<Hits> input = {};   ///< with the two parts for a cache
  std::optional<Hits> cached = {};  ///< the part of the input that was read from a cache
  std::optional<Hits> output = {};
  std::string model = {};     ///< empty: not known. A client may have chosen it
  bool is_estimated = false;  ///< the gateway has guessed the numbers
  std::optional<Hits> cache_write = {};  ///< the part of the input that was written to a cache
};

/// The members of `TokenUsage` as parameters of a report.
enum class UsageField : std::uint8_t { input, cached, cache_write, output, model, estimated };
inline constexpr std::array<std::string_view, 6> usage_field_names{
    "input_tokens", "cached_tokens", "cache_write_tokens", "output_tokens", "model", "estimated"};

constexpr bool counts_tokens(UsageField field) {
  return field <= UsageField::output;
}

inline std::optional<UsageField> parse_usage_field(std::string_view key) {
  const auto* found = std::find(usage_field_names.begin(), usage_field_names.end(), key);
  if (found == usage_field_names.end()) return std::nullopt;
  return static_cast<UsageField>(found - usage_field_names.begin());
}

}  // namespace starling
