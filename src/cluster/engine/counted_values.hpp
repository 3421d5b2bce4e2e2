/// Finds out whether the values in a change by an operator name a caller whose checks were counted.
///
/// The log shows such a value, because a denial would show it too. Any other value may be an API key that no
/// gateway has marked yet.
#pragma once

#include <string>
#include <vector>

#include "callers/secret_callers.hpp"
#include "counter/counter_table.hpp"
#include "limiter/limiter.hpp"
#include "rules/runtime_override.hpp"

namespace starling {

/// The values of `subject` that identify a caller with a counter, under its rule or, without one, under any
/// of the first 16 that count by its keys. Secrets are left out. It changes nothing, so it may be called
/// during a decision.
std::vector<std::string> find_counted_values(const RuntimeOverride& subject, Limiter& limiter,
                                             const CounterTable& counters, const SecretCallers& secrets,
                                             WallTime wall);

}  // namespace starling
