/// Signal handlers for --watch: end, stop and continue, and window size. They act at once, even while the
/// command waits for a node.
///
/// A signal can arrive at any time and, because DNS look-ups use threads, in any thread. So the handlers do
/// all the work themselves: they restore the terminal, print the last frame on it, and end the process. While
/// output is being written, the end is delayed until the write is complete, so that no escape sequence and no
/// line of JSON is cut.
#pragma once

#include <string>

namespace starling::cli {

class WatchSignals {
 public:
  /// `on_terminal`: switches to the alternate screen; the destructor switches back.
  explicit WatchSignals(bool on_terminal);
  ~WatchSignals();
  WatchSignals(const WatchSignals&) = delete;
  WatchSignals& operator=(const WatchSignals&) = delete;

  /// Writes `text`. `last_frame` is printed on the normal screen when the process ends. Returns false after
  /// an error, which is already reported on stderr.
  bool write(const std::string& text, std::string last_frame = {});

  /// True once after the window size has changed, or after the process was stopped and continued.
  bool take_changed();
};

}  // namespace starling::cli
