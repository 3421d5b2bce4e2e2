/// Writes to the log when there is something to do, in the words of `starling status`, and when it is over.
///
/// Nodes start one after the other, so a problem is logged only when it has lasted. One that comes and goes
/// makes two lines a minute.
#pragma once

#include <map>
#include <span>
#include <string_view>
#include <utility>

#include "base/time.hpp"
#include "health/advice/advice.hpp"
#include "log/log.hpp"

namespace starling {

class AdviceLog {
 public:
  static constexpr Duration logged_after = std::chrono::milliseconds(2500);
  static constexpr Duration again_after = std::chrono::minutes(1);

  explicit AdviceLog(Log log) : log_(std::move(log)) {}

  /// Call this about once a second.
  void look(std::span<const Advice> advice, Instant now);

 private:
  struct Problem {
    Instant since = never;  ///< `never`: it is over
    Instant seen_at{};
    Instant quiet_until{};
    bool is_logged = false;
  };

  Log log_;
  std::map<std::string_view, Problem> problems_;  // by code
};

}  // namespace starling
