/// Remembers the last few clocks that we sent to one address: only a node that received one can send it back.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>

namespace starling {

class SentClocks {
 public:
  static constexpr std::size_t remembered_count = 8;

  void remember(std::uint64_t ns) {
    ns_[next_] = ns;
    next_ = (next_ + 1) % remembered_count;
  }
  /// 0 means no clock, and is never contained.
  bool contains(std::uint64_t ns) const {
    return ns != 0 && std::find(ns_.begin(), ns_.end(), ns) != ns_.end();
  }

 private:
  std::array<std::uint64_t, remembered_count> ns_{};
  std::size_t next_ = 0;
};

}  // namespace starling
