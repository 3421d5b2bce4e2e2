/// The text of `starling suggest`.
#pragma once

#include <string>

#include "cli/terminal/output.hpp"

namespace starling::cli {

std::string render_suggestion(const Json& document, const Paint& paint);

}  // namespace starling::cli
