/// Finds a rule that parallel requests have taken well above its limit. It looks only at denials, so requests
/// that pass cost nothing.
#pragma once

#include <optional>

#include "engine/engine.hpp"
#include "health/advice/admission_facts.hpp"

namespace starling {

class OvershootWatch {
 public:
  void on_denial(const CountedDecision& decision, const Engine& engine, Instant now) {
    const LimitStatus* status = decision.tightest;
    if (status != nullptr && status->used > status->limit + status->limit / 5 && now >= next_look_)
      examine(decision, engine, now);
  }
  /// Windows that are older may be above a limit because it was lowered.
  void on_limits_changed(WallTime wall) {
    changed_at_ = wall;
    found_.reset();
  }
  std::optional<AdmissionFacts::Overshoot> latest(Instant now) const {
    return now < told_until_ ? found_ : std::nullopt;
  }

 private:
  void examine(const CountedDecision& decision, const Engine& engine, Instant now);

  std::optional<AdmissionFacts::Overshoot> found_;
  Instant next_look_{};
  Instant told_until_{};
  WallTime changed_at_{};
};

}  // namespace starling
