/// Recognises files that are no rules files but look like one to the person who passes them: configurations
/// of other limiters, and Kubernetes resources.
#pragma once

#include <string>
#include <string_view>

#include "yaml/yaml_tree.hpp"

namespace starling {

/// What the file is and which command converts it. Empty if it may be a rules file.
std::string foreign_file_advice(const YamlNode& root, std::string_view file);

}  // namespace starling
