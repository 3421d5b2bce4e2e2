#include "node/open_log.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <cstdlib>
#include <string_view>
#include <system_error>

#include "config/node_name.hpp"
#include "log/log_writer.hpp"

namespace starling {
namespace {

bool wants_colour() {
  const char* no_color = std::getenv("NO_COLOR");
  const char* term = std::getenv("TERM");
  return isatty(STDERR_FILENO) == 1 && (no_color == nullptr || *no_color == '\0') &&
         !(term != nullptr && std::string_view(term) == "dumb");
}

/// Children of a service inherit the variable, whatever their stderr is. So it names the stream
/// (systemd.exec(5)).
bool stderr_is_journal() {
  const char* stream = std::getenv("JOURNAL_STREAM");
  struct stat found {};
  return stream != nullptr && fstat(STDERR_FILENO, &found) == 0 &&
         stream == fmt::format("{}:{}", found.st_dev, found.st_ino);
}

}  // namespace

std::expected<Log, std::string> open_log(const Settings& settings) {
  try {
    auto writer = std::make_unique<LogWriter>(LogWriter::Options{.fd = STDERR_FILENO,
                                                                 .format = settings.log_format,
                                                                 .is_coloured = wants_colour(),
                                                                 .is_journal = stderr_is_journal(),
                                                                 .node = node_name_of(settings)});
    return std::make_shared<Logger>(std::move(writer), settings.log_level);
  } catch (const std::system_error& problem) {
    return std::unexpected(std::string("cannot start the thread that writes the log: ") + problem.what());
  }
}

}  // namespace starling
