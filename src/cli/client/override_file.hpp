/// Splits a file of runtime overrides into its entries: JSON, JSON Lines or YAML, with a list or single
/// entries. The node reads what the entries say.
#pragma once

#include <cstddef>
#include <expected>
#include <string>
#include <vector>

#include "base/time.hpp"
#include "cli/terminal/output.hpp"

namespace starling::cli {

inline constexpr std::size_t override_file_bytes_max = std::size_t{256} << 20U;

/// Returns the JSON of each entry, as views of `text`. YAML in it is replaced by JSON.
/// Error: one line without the name of the file.
std::expected<std::vector<std::string_view>, std::string> split_override_file(std::string& text);

}  // namespace starling::cli
