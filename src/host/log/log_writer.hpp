/// Writes log lines to a file descriptor from a separate thread, so that logging never blocks the event loop.
///
/// Lines go into a bounded queue. If the output is too slow (a full pipe, a slow disk), the oldest lines are
/// dropped, and a line in their place says how many. The same holds for lines that the output refuses (a full
/// disk).
///
/// The thread writes in small pieces and without holding the lock. So `close` can distinguish a slow reader,
/// for which it waits, from an output that is not read at all. A thread that never returns from `write` is
/// detached; it shares ownership of all data that it uses.
///
/// spdlog does not fit. It blocks at exit if stderr is not read, so Kubernetes would kill the node before it
/// has left. It also has no fields, and does not count dropped lines separately.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <thread>

#include "log/log.hpp"

namespace starling {

class LogWriter final : public LogSink {
 public:
  struct Options {
    int fd = 2;  ///< never closed here; must stay open until the process ends
    LogFormat format = LogFormat::text;
    bool is_coloured = false;
    bool is_journal = false;  ///< `fd` leads to the journal of systemd
    std::string node;         ///< name of the node, for JSON lines
    std::size_t lines_max = 8192;
    std::size_t bytes_max = std::size_t{4} * 1024 * 1024;
  };

  /// Throws `std::system_error` if the system cannot start another thread.
  explicit LogWriter(Options options);
  ~LogWriter() override { close(); }
  LogWriter(const LogWriter&) = delete;
  LogWriter& operator=(const LogWriter&) = delete;

  void take(const LogRecord& record) override;
  LogStats losses() const override;
  /// Writes the queued lines. Gives up when the output accepts nothing for `patience`, and after
  /// `close_wait_max` in any case. Lines that are logged later are dropped. May be called more than once.
  void close() override;

  static constexpr std::chrono::milliseconds patience{1000};
  static constexpr std::chrono::milliseconds close_wait_max{10'000};

 private:
  struct Shared;

  static void run(const std::shared_ptr<Shared>& shared);

  std::shared_ptr<Shared> shared_;  ///< shared with the thread
  std::thread thread_;
};

}  // namespace starling
