/// The advice for a status, in forms that one assertion can compare.
#pragma once

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <string_view>

#include "health/advice/advice.hpp"

namespace starling {

/// The level and code of each item, as in "to_do peer_lag, note leaving".
inline std::string advised(const NodeStatus& status) {
  std::string items;
  for (const Advice& item : advice_of(status))
    items += fmt::format("{}{} {}", items.empty() ? "" : ", ", item.level_name(), item.code);
  return items;
}

inline bool advice_says(const NodeStatus& status, std::string_view words) {
  return std::ranges::any_of(advice(status),
                             [&](const std::string& text) { return text.find(words) != std::string::npos; });
}

}  // namespace starling
