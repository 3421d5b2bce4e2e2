/// What a check would be answered, for operators who look a caller up.
#pragma once

#include <starling/request.hpp>

namespace starling {

/// Valid until the next decision of the same engine.
struct Forecast {
  Decision decision;
  /// The limit in whose `queue` the request would wait, or for whose `delay` it would sleep; else null.
  const LimitStatus* waits_for = nullptr;
};

}  // namespace starling
