#include "embed/callback_log.hpp"

#include <memory>
#include <string>
#include <utility>

#include "embed/program_text.hpp"
#include "log/log_line.hpp"

namespace starling::embed {
namespace {

// The casts below need the same order of levels in the public API and inside.
static_assert(static_cast<int>(LogLevel::trace) == static_cast<int>(starling::LogLevel::trace));
static_assert(static_cast<int>(LogLevel::error) == static_cast<int>(starling::LogLevel::error));

class CallbackSink final : public LogSink {
 public:
  explicit CallbackSink(std::function<void(LogLevel, std::string_view)> take) : take_(std::move(take)) {}

  void take(const LogRecord& record) override {
    std::string line;
    append_message(line, record);
    line = program_text(line);
    try {
      take_(static_cast<LogLevel>(record.level), line);
    } catch (...) {  // ignored, as the public header documents
    }
  }

 private:
  std::function<void(LogLevel, std::string_view)> take_;
};

}  // namespace

Log make_callback_log(std::function<void(LogLevel, std::string_view)> take, LogLevel level) {
  std::unique_ptr<LogSink> sink;
  if (take) sink = std::make_unique<CallbackSink>(std::move(take));
  return std::make_shared<Logger>(std::move(sink), static_cast<starling::LogLevel>(level));
}

}  // namespace starling::embed
