/// Tells a node that stood still (a paused machine, a throttled container) from one that is overloaded.
///
/// Both answer late. But an overloaded node uses the CPU meanwhile. So time is lost if the loop had work to
/// do and its thread did not run: its timer was late, or it neither slept nor used the CPU. A pause loses
/// seconds at once. A CPU limit loses a part of every 100 ms.
///
/// Sans-IO: the caller reads the clocks.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "base/time.hpp"

namespace starling {

class Standstill {
 public:
  /// Durations are totals, from any beginning.
  struct Clocks {
    Instant now{};
    Duration cpu{};
    std::optional<Duration> idle;  ///< nullopt: the loop does not measure it
    Duration suspended{};          ///< of the machine; `now` leaves it out
  };
  struct Found {
    Duration stood{};
    bool is_overloaded = false;
  };

  explicit Standstill(const Clocks& start) : last_(start) {}

  /// The loop runs at `now`, and has to run again at `deadline`.
  void on_turn(Instant now, Instant deadline) {
    if (now > due_ && now - due_ >= late_min) [[unlikely]] {
      late_ += now - due_;
      if (now - due_ >= pause_min) waking_until_ = now + waking_for;
    }
    due_ = std::max(now, deadline);
  }
  /// Call this about once a second. The result is about the time since the last call.
  Found look(const Clocks& clocks);
  /// True during the first seconds after a pause, also before `look` has seen it.
  bool is_waking(Instant now) const { return now < waking_until_ || (now > due_ && now - due_ >= pause_min); }

 private:
  static constexpr Duration late_min = std::chrono::milliseconds(10);
  static constexpr Duration pause_min = std::chrono::seconds(1);
  static constexpr Duration waking_for = std::chrono::seconds(2);
  /// A busy machine takes half a second from a process now and then, but not this often in a row.
  static constexpr std::uint32_t starved_looks_min = 3;

  Clocks last_;
  Instant due_ = never;
  Duration late_{};
  Instant waking_until_{};
  Duration unreported_{};
  std::uint32_t starved_looks_ = 0;
};

}  // namespace starling
