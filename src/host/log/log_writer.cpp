#include "log/log_writer.hpp"

#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <string_view>
#include <system_error>
#include <utility>

#include "io/loop.hpp"
#include "log/log_line.hpp"

namespace starling {
namespace {

constexpr std::size_t batch_bytes_max = std::size_t{64} * 1024;
// A pipe accepts this much in one piece (PIPE_BUF). `close` uses each piece as a sign that the reader is
// reading.
constexpr std::size_t piece_bytes_max = 4096;

/// Blocks all signals while the log thread starts. The thread inherits this, so signals are handled on other
/// threads.
class SignalsBlocked {
 public:
  SignalsBlocked() {
    sigset_t all;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before_);
  }
  ~SignalsBlocked() { pthread_sigmask(SIG_SETMASK, &before_, nullptr); }
  SignalsBlocked(const SignalsBlocked&) = delete;
  SignalsBlocked& operator=(const SignalsBlocked&) = delete;

 private:
  sigset_t before_{};
};

}  // namespace

struct LogWriter::Shared {
  explicit Shared(Options given) : options(std::move(given)) {}

  void format(std::string& out, const LogRecord& record) const {
    if (options.is_journal) append_priority(out, record.level);
    if (options.format == LogFormat::json)
      append_json_line(out, record, options.node);
    else if (options.is_journal)
      append_message(out, record);  // the journal has the time and the level
    else
      append_text_line(out, record, options.is_coloured);
    out += '\n';
  }
  void lose(std::uint64_t count, int error) {
    lost_unreported += count;
    losses.dropped += count;
    losses.error = error;
    losses.is_failing = true;
  }
  int write_all(std::string_view& text);
  std::string gap_line() const;
  bool write_batch(std::unique_lock<std::mutex>& lock);

  const Options options;
  std::atomic<std::uint64_t> pieces_written{0};

  std::mutex mutex;  // for all below
  std::condition_variable wake;
  std::condition_variable ended;
  std::deque<std::string> lines;
  std::size_t bytes = 0;
  std::uint64_t lost_unreported = 0;
  LogStats losses;
  bool is_line_cut = false;  // the output ends in the middle of a line
  bool is_closing = false;
  bool has_ended = false;
};

/// Removes from `text` what was written. Returns the errno that has stopped it, or 0.
int LogWriter::Shared::write_all(std::string_view& text) {
  while (!text.empty()) {
    const ssize_t written = ::write(options.fd, text.data(), std::min(text.size(), piece_bytes_max));
    if (written > 0) {
      text.remove_prefix(static_cast<std::size_t>(written));
      ++pieces_written;
    } else if (written < 0 && (errno == EAGAIN || errno == EWOULDBLOCK)) {
      // Another process that shares this stderr has made it non-blocking.
      pollfd ready{.fd = options.fd, .events = POLLOUT, .revents = 0};
      ::poll(&ready, 1, -1);
    } else if (written == 0 || errno != EINTR) {
      return written == 0 ? EIO : errno;
    }
  }
  return 0;
}

/// The line that stands for the lost ones; empty if there are none. The caller holds the lock.
std::string LogWriter::Shared::gap_line() const {
  if (lost_unreported == 0) return {};
  std::string out = is_line_cut ? "\n" : "";
  const LogField field("lines_lost", lost_unreported);
  const std::string message =
      losses.error == 0 ? "log lines dropped: stderr was not read fast enough"
                        : "log lines could not be written: " + std::generic_category().message(losses.error);
  format(out, {.at = Loop::wall(), .level = LogLevel::warn, .message = message, .fields = {&field, 1}});
  return out;
}

/// Releases the lock while it writes. False if the output has refused something.
bool LogWriter::Shared::write_batch(std::unique_lock<std::mutex>& lock) {
  std::string batch = gap_line();
  const std::size_t gap_bytes = batch.size();
  const std::uint64_t gap_count = lost_unreported;
  while (!lines.empty() &&
         (batch.size() == gap_bytes || batch.size() + lines.front().size() <= batch_bytes_max)) {
    batch += lines.front();
    bytes -= lines.front().size();
    lines.pop_front();
  }
  std::string_view rest = batch;
  lock.unlock();
  const int error = write_all(rest);
  lock.lock();
  const std::size_t written = batch.size() - rest.size();
  if (written > 0) is_line_cut = batch[written - 1] != '\n';
  if (written >= gap_bytes) lost_unreported -= gap_count;
  losses.is_failing = false;
  const std::string_view lost = std::string_view(batch).substr(std::max(written, gap_bytes));
  if (error != 0) lose(static_cast<std::uint64_t>(std::count(lost.begin(), lost.end(), '\n')), error);
  return error == 0;
}

void LogWriter::run(const std::shared_ptr<Shared>& shared) {
  std::unique_lock lock(shared->mutex);
  const auto has_work = [&] { return !shared->lines.empty() || shared->is_closing; };
  for (;;) {
    // A quiet node must notice too that the output works again.
    if (shared->lost_unreported != 0)
      shared->wake.wait_for(lock, patience, has_work);
    else
      shared->wake.wait(lock, has_work);
    if (shared->lines.empty() && shared->lost_unreported == 0) break;
    if (!shared->write_batch(lock) && shared->is_closing && shared->lines.empty()) break;
    if (!shared->lines.empty() || shared->is_closing) continue;
    // To be woken for each line of a burst would cost more than to write it.
    lock.unlock();
    std::this_thread::sleep_for(std::chrono::milliseconds(2));
    lock.lock();
  }
  shared->has_ended = true;
  shared->ended.notify_all();
}

LogWriter::LogWriter(Options options) : shared_(std::make_shared<Shared>(std::move(options))) {
  const SignalsBlocked blocked;
  thread_ = std::thread([shared = shared_] { run(shared); });
}

void LogWriter::take(const LogRecord& record) {
  std::string line;
  line.reserve(200);
  shared_->format(line, record);
  {
    const std::lock_guard lock(shared_->mutex);
    if (shared_->is_closing) {
      ++shared_->losses.dropped;
      return;
    }
    shared_->bytes += line.size();
    shared_->lines.push_back(std::move(line));
    while (shared_->lines.size() > shared_->options.lines_max ||
           shared_->bytes > shared_->options.bytes_max) {
      shared_->bytes -= shared_->lines.front().size();
      shared_->lines.pop_front();
      shared_->lose(1, 0);
    }
  }
  shared_->wake.notify_one();
}

LogStats LogWriter::losses() const {
  const std::lock_guard lock(shared_->mutex);
  return shared_->losses;
}

void LogWriter::close() {
  if (!thread_.joinable()) return;
  const auto deadline = std::chrono::steady_clock::now() + close_wait_max;
  std::unique_lock lock(shared_->mutex);
  shared_->is_closing = true;
  shared_->wake.notify_one();
  for (std::uint64_t seen = 0; !shared_->has_ended && std::chrono::steady_clock::now() < deadline;) {
    seen = shared_->pieces_written;
    shared_->ended.wait_for(lock, patience, [&] { return shared_->has_ended; });
    if (shared_->pieces_written == seen) break;
  }
  const bool has_ended = shared_->has_ended;
  lock.unlock();
  if (has_ended)
    thread_.join();
  else
    thread_.detach();
}

}  // namespace starling
