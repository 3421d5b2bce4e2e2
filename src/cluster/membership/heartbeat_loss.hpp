/// Measures how many packets of a peer are lost, by the numbers in its last 128 heartbeats.
///
/// One gap, however long, is an outage, and the state of the peer tells of that. Loss is several gaps, of
/// which the last one is recent. A heartbeat that arrives out of order fills its gap.
#pragma once

#include <algorithm>
#include <bitset>
#include <cstddef>
#include <cstdint>

namespace starling {

class HeartbeatLoss {
 public:
  static constexpr std::size_t window_count = 128;
  static constexpr std::size_t gaps_min = 4;
  /// After this many heartbeats in a row the loss is over. At 10 % loss, one such row in 200 is complete.
  static constexpr std::size_t mended_after_count = 50;

  /// Numbers go around without 0.
  static constexpr std::uint16_t after(std::uint16_t number) {
    return static_cast<std::uint16_t>(number % numbers_count + 1);
  }

  void on_heartbeat(std::uint16_t number) {
    if (number == 0) return;
    const std::size_t ahead = (numbers_count + number - newest_) % numbers_count;
    if (const std::size_t behind = numbers_count - ahead; is_counted() && behind < window_count) {
      lost_.reset(behind);
      return;
    }
    if (!is_counted() || ahead >= window_count) {
      lost_.reset();
      seen_count_ = 1;
    } else {
      lost_ <<= ahead;
      for (std::size_t age = 1; age < ahead; ++age) lost_.set(age);
      seen_count_ = std::min(seen_count_ + ahead, window_count);
    }
    newest_ = number;
  }

  /// False if the version of the peer does not number its heartbeats.
  bool is_counted() const { return newest_ != 0; }

  /// 0: no loss worth a word.
  std::uint32_t percent() const {
    const std::size_t gaps = (lost_ & ~(lost_ << 1)).count();
    if (gaps < gaps_min || (lost_ << (window_count - mended_after_count)).none()) return 0;
    return static_cast<std::uint32_t>(100 * lost_.count() / seen_count_);
  }

 private:
  static constexpr std::size_t numbers_count = 0xFFFF;

  std::bitset<window_count> lost_;  // by age; 0 is the newest
  std::size_t seen_count_ = 0;
  std::uint16_t newest_ = 0;
};

}  // namespace starling
