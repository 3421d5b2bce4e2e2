/// Tells which part of a rule's callers was denied in the last five minutes, in fixed memory.
///
/// Each slot keeps the caller with the highest hash, and its worst outcome. A caller that floods fills one
/// slot, like any other.
///
/// Source: one permutation hashing; Li, Owen and Zhang (2012).
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>

namespace starling {

class CallerSample {
 public:
  static constexpr std::size_t minutes_count = 5;
  /// Fewer denied callers may be scanners, and fewer denials an operator's own tries.
  static constexpr std::uint32_t many_min = 10;
  /// `planned`: by a limit of 0, a fair share or a quota, which deny many honest callers by design.
  enum class Outcome : std::uint8_t { allowed, planned, denied };

  struct Sums {
    std::uint64_t checks = 0;
    std::uint64_t denials = 0;
    /// Of the sample. Up to about 30, these are nearly the true numbers.
    std::uint32_t callers = 0;
    std::uint32_t denied_callers = 0;
    std::uint32_t unplanned_callers = 0;

    double part(std::uint32_t count) const { return callers == 0 ? 0 : static_cast<double>(count) / callers; }
    /// A rule that smooths bursts denies a little now and then.
    bool denies_much() const { return denials >= many_min && 10 * denials >= checks; }
    bool denies_all() const { return denied_callers >= many_min && part(denied_callers) >= 0.9; }
  };

  void add(std::uint64_t caller_hash, Outcome outcome) {
    Minute& minute = minutes_.front();
    ++minute.checks;
    minute.denials += outcome == Outcome::allowed ? 0 : 1;
    std::uint32_t& slot = minute.slots[caller_hash % slots_count];
    slot = std::max(slot, (static_cast<std::uint32_t>(caller_hash >> 32U) & ~outcome_bits) |
                              static_cast<std::uint32_t>(outcome));
  }
  void on_minute() {
    std::shift_right(minutes_.begin(), minutes_.end(), 1);
    minutes_.front() = {};
  }

  /// Callers are only counted if there is a denial.
  Sums sums() const {
    Sums sums;
    for (const Minute& minute : minutes_) {
      sums.checks += minute.checks;
      sums.denials += minute.denials;
    }
    for (std::size_t i = 0; i < slots_count && sums.denials > 0; ++i) {
      std::uint32_t slot = 0;
      for (const Minute& minute : minutes_) slot = std::max(slot, minute.slots[i]);
      const auto outcome = static_cast<Outcome>(slot & outcome_bits);
      sums.callers += slot != 0 ? 1 : 0;
      sums.denied_callers += outcome != Outcome::allowed ? 1 : 0;
      sums.unplanned_callers += outcome == Outcome::denied ? 1 : 0;
    }
    return sums;
  }

 private:
  /// A part is then right to about five percentage points.
  static constexpr std::size_t slots_count = 128;
  static constexpr std::uint32_t outcome_bits = 3;

  struct Minute {
    std::uint64_t checks = 0;
    std::uint64_t denials = 0;
    std::array<std::uint32_t, slots_count> slots{};
  };
  std::array<Minute, minutes_count> minutes_{};  // the current one first
};

}  // namespace starling
