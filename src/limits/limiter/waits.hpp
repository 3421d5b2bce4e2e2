/// How long a denied client has to wait, and which of the limits of its request tells it.
#pragma once

#include <cstdint>

#include "usage/applied_limits.hpp"

namespace starling {

/// The longest wait that a denial for this reason is told, in milliseconds. Only a limit that is used up
/// lasts until its window ends; the other reasons can end at any moment.
std::uint64_t wait_ms_max(Denial denial);

/// If one rule in quota mode allows the request, so do the others.
void excuse_quotas(AppliedLimits& applied);

/// Of the limits that deny the request, the one that it has to wait for.
const LimitStatus* longest_wait(const AppliedLimits& applied);

}  // namespace starling
