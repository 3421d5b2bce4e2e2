/// The result of a simulation of calls as a JSON document, and as text for people.
#pragma once

#include <string>

#include "cli/terminal/output.hpp"
#include "sim/call_experiment.hpp"

namespace starling::cli {

/// The parameters, written as on the command line, and the results.
Json call_simulation_json(const sim::CallOptions& options, const sim::CallResult& result);
/// Renders that document as text. A pure function.
std::string render_call_simulation(const Json& document);

}  // namespace starling::cli
