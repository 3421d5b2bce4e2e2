/// Writes to standard output. If the reader is gone, as in `starling peers | head -1`, the process ends
/// silently by SIGPIPE, as other commands do. Other errors, such as a full disk, are reported.
#pragma once

#include <string_view>

namespace starling::cli {

/// Writes and flushes `text`. Returns false after an error, which is already reported on stderr.
bool put(std::string_view text);

/// True if standard output is a terminal.
bool is_output_a_terminal();

}  // namespace starling::cli
