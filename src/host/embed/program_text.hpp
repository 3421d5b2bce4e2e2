/// Rewords messages for people who embed a node: their program has no flags, no environment variables of ours
/// and no command `starling status`.
#pragma once

#include <string>
#include <string_view>

namespace starling::embed {

/// "--sync-port" becomes "sync-port", "--config or STARLING_CONFIG" becomes "rules_path", and `starling
/// status` becomes `Node::status()`. Other texts stay as they are.
std::string program_text(std::string_view message);

}  // namespace starling::embed
