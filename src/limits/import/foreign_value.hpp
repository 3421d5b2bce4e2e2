/// Reads and checks single values of another project's configuration. A wrong value is reported as an error,
/// and the function returns nothing.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "import/report.hpp"
#include "yaml/yaml_tree.hpp"

namespace starling {

/// Maximum length of a domain, a rule name, a key or a listed caller in the rules file.
inline constexpr std::size_t foreign_name_bytes_max = 256;
/// Maximum length of a value in a `match`.
inline constexpr std::size_t foreign_value_bytes_max = 1024;

/// Reads `true` or `false`, or YAML 1.1's other words for them, which the YAML readers of Go, Java and Lua
/// accept: yes, no, on, off.
std::optional<bool> read_foreign_bool(const YamlNode& node, std::string_view what, ImportReport& report);

/// What to do about a text with a variable of decK, such as `${{ env "DECK_STAGE" }}`; else empty.
std::string_view variable_advice(std::string_view text);

/// A whole number from 0 to `max`, in any form of YAML 1.1: 10_000, 0x64, 1e3, and 0100, which is 64.
std::optional<Hits> read_foreign_number(const YamlNode& node, std::string_view what, Hits max,
                                        ImportReport& report);

/// Like `read_foreign_number`, but rounds up: a limit of 2.5 requests allows a third request when 2 have
/// passed.
std::optional<Hits> read_foreign_number_up(const YamlNode& node, std::string_view what, Hits max,
                                           ImportReport& report);

}  // namespace starling
