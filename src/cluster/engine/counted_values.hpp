/// Finds out whether the values in a change by an operator name a caller whose checks were counted.
///
/// The log shows such a value, because a denial would show it too. Any other value may be an API key that no
/// gateway has marked yet.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "callers/secret_callers.hpp"
#include "counter/counter_table.hpp"
#include "limiter/limiter.hpp"
#include "rules/runtime_override.hpp"

namespace starling {

class CountedValues {
 public:
  /// All three must outlive this.
  CountedValues(Limiter& limiter, const CounterTable& counters, const SecretCallers& secrets)
      : limiter_(limiter), counters_(counters), secrets_(secrets) {}

  /// The values of `subject` that identify a caller with a counter, under its rule or, without one, under any
  /// that counts by its keys. Secrets are left out. It changes no count, so it may be called during a
  /// decision.
  std::vector<std::string> find(const RuntimeOverride& subject, WallTime wall);

 private:
  Limiter& limiter_;
  const CounterTable& counters_;
  const SecretCallers& secrets_;
  std::uint64_t second_ = 0;
  std::size_t searches_in_second_ = 0;
};

}  // namespace starling
