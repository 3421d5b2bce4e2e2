#include "health/watches/standstill.hpp"

#include <utility>

namespace starling {

Standstill::Found Standstill::look(const Clocks& clocks) {
  on_turn(clocks.now, due_);
  const Clocks last = std::exchange(last_, clocks);
  const Duration passed = clocks.now - last.now;
  const Duration cpu = clocks.cpu - last.cpu;
  const Duration awake = clocks.idle && last.idle ? passed - (*clocks.idle - *last.idle) : Duration{};
  const Duration late = std::exchange(late_, {});
  const Duration lost = std::max(late, awake) - cpu + (clocks.suspended - last.suspended);
  if (lost < pause_min && lost < passed * 6 / 10) {
    starved_looks_ = 0;
    unreported_ = {};
    return {.is_overloaded = awake > passed * 9 / 10};
  }
  unreported_ += lost;
  if (++starved_looks_ < starved_looks_min && lost < pause_min) return {};
  return {.stood = std::exchange(unreported_, {})};
}

}  // namespace starling
