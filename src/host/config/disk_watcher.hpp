/// Decides when to check a file or directory on disk for changes, such as the configuration or the gossip
/// keys.
///
/// It watches the directory, never the file. A watch follows the inode, but editors write a new file and
/// rename it over the old one. Files of a ConfigMap or Secret are symlinks through `..data`, and an update
/// only replaces that symlink. Events come in bursts, so the check runs after they have settled. When the
/// directory itself is replaced, its watch ends and a new one is needed. A new inode shows this; because
/// inodes are reused, an event about the directory itself counts too.
///
/// Events are only hints. Some changes cause none (a symlink to another directory, a network file system),
/// and the kernel may refuse a watch. So checks also run at regular intervals, and should be cheap.
///
/// Thousands of new files in the directory must not block the event loop: libuv reads events until there are
/// none left. So after `events_per_look_max` events the watch is closed; the next check opens a new one.
///
/// Each check ("look") runs in a thread of libuv's pool, because disks can be slow. There is one check at a
/// time.
#pragma once

#include <sys/types.h>
#include <uv.h>

#include <chrono>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/time.hpp"
#include "io/handle.hpp"
#include "io/loop.hpp"

namespace starling {

class DiskWatcher {
 public:
  static constexpr std::size_t events_per_look_max = 1000;

  /// One check. It runs in a thread and may outlive the watcher, so it must own all its data.
  class Look {
   public:
    virtual ~Look() = default;
    /// Called in a thread. `whatever_its_age`: read the files even if their times and sizes are the same.
    virtual void run(bool whatever_its_age) = 0;
  };

  class Listener {
   public:
    /// Creates the next check.
    virtual std::unique_ptr<Look> next_look() = 0;
    /// A check has ended. Store its results for `next_look`, which may be called right after this.
    virtual void remember(Look& look) = 0;
    /// Report the results of the check. The watcher may be destroyed in this call. `settled`: no further
    /// check is requested or running.
    virtual void tell(Look& look, bool settled) = 0;
    /// The system reports no file events. Changes are only found by the check every `looked_at_every`. Called
    /// once until events work again.
    virtual void on_watch_lost(const std::string& why, std::chrono::milliseconds looked_at_every) = 0;
    /// True if a change of the entry `name` in the directory may concern the watched files.
    virtual bool concerns(std::string_view name) const = 0;

   protected:
    ~Listener() = default;
  };

  struct Options {
    std::string path;                              ///< the file or directory to watch
    std::chrono::milliseconds settle{200};         ///< delay from the last event to the check
    std::chrono::milliseconds settle_max{2'000};   ///< longest delay from the first event to the check
    std::chrono::milliseconds look_every{10'000};  ///< interval of checks while file events work
    std::chrono::milliseconds look_every_without_events{2'000};
  };

  /// `loop` and `listener` must outlive the watcher. Watching starts with the first call of `look`.
  DiskWatcher(Loop& loop, Options options, Listener& listener);
  ~DiskWatcher();
  DiskWatcher(const DiskWatcher&) = delete;
  DiskWatcher& operator=(const DiskWatcher&) = delete;

  /// Starts a check now, or after the running one.
  void look(bool whatever_its_age);

 private:
  struct Directory {
    std::string path;
    dev_t device = 0;
    ino_t inode = 0;

    static Directory of(const std::string& watched_path);
    /// The part after the last slash; may be empty.
    std::string_view name() const { return std::string_view(path).substr(path.rfind('/') + 1); }
    friend bool operator==(const Directory&, const Directory&) = default;
  };
  struct Task;

  void watch(Directory directory);
  void on_event(const char* name);
  void look_in(Duration wait);
  void on_done(Task& done);

  Loop& loop_;
  const Options options_;
  Listener& listener_;

  Handle<uv_fs_event_t> events_;
  std::optional<Directory> watched_;  ///< unset: there are no file events
  bool loss_told_ = false;
  std::size_t events_count_ = 0;  ///< since the last check
  bool flooded_ = false;          ///< the watch was closed because of too many events

  Handle<uv_timer_t> settle_timer_;
  std::optional<Instant> unsettled_since_;
  bool concerned_ = false;  ///< one of the events concerned the watched files
  Handle<uv_timer_t> look_timer_;

  Task* looking_ = nullptr;  ///< owned by the loop while a thread works on it
  bool look_again_ = false;
  bool look_again_whatever_ = false;
};

}  // namespace starling
