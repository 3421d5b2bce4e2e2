/// Writes to standard output. If the reader is gone, as in `starling peers | head -1`, the process ends
/// silently by SIGPIPE, as other commands do. Other errors, such as a full disk, are reported.
#pragma once

#include <string_view>

namespace starling::cli {

/// Writes and flushes `text`. Returns false after an error, which is already reported on stderr.
bool put(std::string_view text);

/// Occupies those of the descriptors 0 to 2 that are closed, as fail2ban's daemon leaves standard input.
/// Otherwise a socket would get that number, and libuv aborts when it closes one. Using them still fails.
void occupy_standard_descriptors();

/// True if standard output is a terminal.
bool is_output_a_terminal();

}  // namespace starling::cli
