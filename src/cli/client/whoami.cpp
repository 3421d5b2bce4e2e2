#include "cli/client/whoami.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <array>
#include <cstdlib>

namespace starling::cli {

std::string whoami() {
  const char* user = std::getenv("USER");
  std::array<char, 256> host{};
  if (gethostname(host.data(), host.size() - 1) != 0) host[0] = '\0';
  return fmt::format("{}@{}", user != nullptr && *user != '\0' ? user : "unknown", host.data());
}

}  // namespace starling::cli
