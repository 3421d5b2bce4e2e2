/// Writes incidents to the log. Each kind has its level, its text and the shortest time between two lines.
#pragma once

#include "health/watches/incidents.hpp"
#include "log/log.hpp"

namespace starling {

/// Logs all incidents that are due.
void log_due(Incidents& incidents, Logger& log, Instant now);
/// Logs this incident if it is due.
void log_due(Incidents& incidents, Incident incident, Logger& log, Instant now);

}  // namespace starling
