/// The name under which changes are shown unless --as gives another.
#pragma once

#include <string>

namespace starling::cli {

/// "alice@desk".
std::string whoami();

}  // namespace starling::cli
