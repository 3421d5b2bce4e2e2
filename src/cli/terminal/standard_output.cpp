#include "cli/terminal/standard_output.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstring>

namespace starling::cli {

bool put(std::string_view text) {
  std::signal(SIGPIPE, SIG_DFL);  // `ignore_sigpipe` may have changed it for requests to a node
  if (std::fwrite(text.data(), 1, text.size(), stdout) == text.size() && std::fflush(stdout) == 0)
    return true;
  fmt::print(stderr, "starling: cannot write to standard output: {}\n", std::strerror(errno));
  return false;
}

void occupy_standard_descriptors() {
  // Input and output must still fail. Messages to stderr just vanish, because a failed one would throw.
  for (const int descriptor : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO})
    if (fcntl(descriptor, F_GETFD) == -1)
      open("/dev/null", descriptor == STDOUT_FILENO ? O_RDONLY : O_WRONLY);
}

bool is_output_a_terminal() {
  return isatty(STDOUT_FILENO) == 1;
}

}  // namespace starling::cli
