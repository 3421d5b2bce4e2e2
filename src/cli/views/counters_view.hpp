/// Text of `starling counters`.
#pragma once

#include <string>

#include "cli/terminal/output.hpp"
#include "cli/terminal/paint.hpp"

namespace starling::cli {

/// `document`: the answer of `/v1/counters`.
std::string render_counters(const Json& document, const Paint& paint);
/// `document`: the answer to a change of counts, or to the lift of a ban.
std::string render_replaced_counts(const Json& document);
/// `document`: the answer of `/v1/corrections`.
std::string render_corrections(const Json& document, const Paint& paint);

}  // namespace starling::cli
