/// Phrases that the texts of advice share.
#pragma once

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "engine/view.hpp"
#include "health/watches/incidents.hpp"

namespace starling {

inline constexpr std::string_view lately = "in the last 10 minutes";
static_assert(Incidents::recent_for == std::chrono::minutes(10));

/// The first items of a list that may be long, and how many more there are.
class SomeOf {
 public:
  /// Calls `text` only for an item that is shown.
  template <class Text>
  void add(const Text& text) {
    constexpr std::size_t shown_max = 5;
    if (++count_ <= shown_max) shown_.push_back(text());
  }
  std::size_t count() const { return count_; }
  bool empty() const { return count_ == 0; }
  std::string text() const {
    return count_ == shown_.size()
               ? fmt::format("{}", fmt::join(shown_, ", "))
               : fmt::format("{} and {} more", fmt::join(shown_, ", "), count_ - shown_.size());
  }

 private:
  std::vector<std::string> shown_;
  std::size_t count_ = 0;
};

inline std::string some_of(const std::vector<std::string>& all) {
  SomeOf some;
  for (const std::string& item : all) some.add([&] { return item; });
  return some.text();
}

/// "gw-2 (10.0.0.7)"; only the address if no node has told its name there.
inline std::string named(const PeerView& peer) {
  const std::string address = peer.heartbeat.address.to_string();
  return peer.name.empty() || peer.name == address ? address : fmt::format("{} ({})", peer.name, address);
}

/// "350 ms", "2.5 s", "27 s", "12 min".
inline std::string time_text(std::int64_t ms) {
  if (ms < 1000) return fmt::format("{} ms", ms);
  if (ms < 10'000) return fmt::format("{:.2g} s", static_cast<double>(ms) / 1000);
  return ms < 120'000 ? fmt::format("{} s", (ms + 500) / 1000) : fmt::format("{} min", ms / 60'000);
}

/// "the 4 others", "3 of the 4 others".
inline std::string of_the_others(std::size_t count, std::size_t all) {
  return count == all ? fmt::format("the {} others", all) : fmt::format("{} of the {} others", count, all);
}

}  // namespace starling
