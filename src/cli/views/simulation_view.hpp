/// The result of a simulation as a JSON document, and as text for people.
#pragma once

#include <string>

#include "cli/terminal/output.hpp"
#include "sim/crowd_experiment.hpp"
#include "sim/experiment.hpp"

namespace starling::cli {

/// The parameters, written as on the command line, and the results. A result that does not exist is null,
/// such as the convergence time of nodes that exchange no counts.
Json simulation_json(const sim::ExperimentOptions& options, const sim::ExperimentResult& result);

/// Renders that document as text. A pure function.
std::string render_simulation(const Json& document);

/// The same two for `--callers`.
Json crowd_json(const sim::ExperimentOptions& options, const sim::CrowdOptions& crowd,
                const sim::CrowdResult& result);
std::string render_crowd(const Json& document);

}  // namespace starling::cli
