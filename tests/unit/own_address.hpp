/// Loopback addresses for tests that need a fixed port.
#pragma once

#include <fmt/format.h>
#include <unistd.h>

#include <string>

namespace starling {

/// Address 0 or 1 of this process, so that tests in parallel do not meet. Even one program runs twice at
/// once, with the real clock and with a slow one.
inline std::string own_address(unsigned number = 0) {
  const auto pid = static_cast<unsigned>(getpid());  // Linux keeps it below 2^22
  return fmt::format("127.{}.{}.{}", 64 * (number + 1) + (pid >> 16), (pid >> 8) % 256, pid % 256);
}

}  // namespace starling
