/// A token bucket of bytes that may be overdrawn.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/time.hpp"

namespace starling {

class ByteBucket {
 public:
  /// It begins full.
  ByteBucket(std::int64_t bytes_per_s, std::int64_t depth_bytes)
      : bytes_per_s_(bytes_per_s), depth_bytes_(depth_bytes), balance_bytes_(depth_bytes) {}

  std::int64_t bytes_per_s() const { return bytes_per_s_; }

  void fill(Instant now) {
    if (now <= filled_at_) return;
    const Wide bytes = Wide{bytes_per_s_} * (now - filled_at_).count() / ns_per_s;
    if (bytes >= depth_bytes_ - balance_bytes_) {
      balance_bytes_ = depth_bytes_;
      filled_at_ = now;
      return;
    }
    // Advance the clock only by the time of the whole bytes added: frequent calls must not lose the
    // fractions.
    balance_bytes_ += static_cast<std::int64_t>(bytes);
    filled_at_ += Duration(static_cast<std::int64_t>(bytes * ns_per_s / bytes_per_s_));
  }
  void take(std::int64_t bytes) { balance_bytes_ -= bytes; }

  /// The bytes above so many eighths of the depth; 0 if there are none.
  std::int64_t above(int eighths) const { return std::max<std::int64_t>(balance_bytes_ - level(eighths), 0); }
  /// When there will be some.
  Instant rises_above(int eighths) const {
    const std::int64_t missing = level(eighths) - balance_bytes_ + 1;
    if (missing <= 0) return filled_at_;
    const double seconds = static_cast<double>(missing) / static_cast<double>(bytes_per_s_);
    return filled_at_ + Duration(static_cast<std::int64_t>(seconds * ns_per_s)) +
           std::chrono::microseconds(2);
  }

 private:
  static constexpr std::int64_t ns_per_s = 1'000'000'000;
  __extension__ using Wide = __int128;  // bytes times nanoseconds

  std::int64_t level(int eighths) const { return depth_bytes_ * eighths / 8; }

  std::int64_t bytes_per_s_;
  std::int64_t depth_bytes_;
  std::int64_t balance_bytes_;
  Instant filled_at_{};
};

}  // namespace starling
