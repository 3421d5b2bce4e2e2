/// Reads the secret token that lets any client use the admin API. It is one line in a file. The node
/// and the command line use the same file.
///
/// A file that every user of the machine can read is refused, not only warned about: anyone who can read it
/// can change every limit of the cluster.
#pragma once

#include <cstddef>
#include <expected>
#include <string>

namespace starling::admin {

/// The package creates it, and its unit passes it to the node.
inline constexpr const char* packaged_token_file = "/etc/starling/admin-token";
inline constexpr std::size_t token_bytes_min = 16;
inline constexpr std::size_t token_bytes_max = 4096;

/// Returns the line without its end. Errors are one line that names the file, what was expected and what was
/// found.
std::expected<std::string, std::string> read_token_file(const std::string& path);

}  // namespace starling::admin
