/// Keeps counts of long windows and runtime overrides in files (`--state-dir`), so that they survive when all
/// nodes stop.
///
/// Each run of a node has a file of its own, and writes into it what is new every `interval`. At its start a
/// node reads all files of the directory. Counts are merged like those of peers, so it does not matter which
/// node wrote a file, how old it is, or how often it is read. When the node's own file has everything, the
/// files that it has read are deleted, unless a running node writes them.
///
/// A failed write never stops the node. It begins a new file with the next interval.
#pragma once

#include <uv.h>

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/time.hpp"
#include "engine/engine.hpp"
#include "health/status.hpp"
#include "io/handle.hpp"
#include "io/loop.hpp"
#include "log/log.hpp"
#include "node/saved_file.hpp"

namespace starling {

class StateKeeper {
 public:
  struct Options {
    std::string directory;
    std::string node_name;
    OriginId origin;
    std::chrono::milliseconds interval{5000};
  };

  /// `loop` and `engine` must outlive this object.
  StateKeeper(Loop& loop, Engine& engine, Options options, Log log);

  /// Reads all files. Call it before the engine joins.
  void read();
  /// Begins to write.
  void start();
  /// Writes the rest. Call it when the engine has left. Waits at most a few seconds for the disk.
  void finish();

  SavedCounts status(Instant now) const;

 private:
  /// Work for another thread, which writes `bytes`.
  struct Job {
    std::shared_ptr<SavedFile> file;
    std::vector<std::byte> bytes;
    bool commits = false;
    std::vector<std::string> superseded;  ///< to be deleted after the commit
    std::string error;
    std::atomic<bool> is_done = false;

    void run();
  };

  void read_file(const std::string& path);
  void wake_after(std::chrono::milliseconds delay);
  void on_timer();
  void begin_pass();
  /// Takes the next counts. False if there are more.
  bool collect(std::size_t entries_max);
  void submit(bool commits);
  void harvest();
  /// Blocks until the job is done, and takes its result. False: the disk does not answer.
  bool await_job();
  void failed(const std::string& error);

  Loop& loop_;
  Engine& engine_;
  Options options_;
  Log log_;
  std::string path_;
  Handle<uv_timer_t> timer_;
  std::shared_ptr<SavedFile> file_;  ///< null: the next pass begins a new one
  std::shared_ptr<Job> job_;         ///< that is running
  std::vector<std::byte> bytes_;     ///< not given to a job yet
  std::vector<std::string> superseded_;
  std::uint64_t first_bytes_ = 0;  ///< size of the file after its first commit
  bool is_collecting_ = false;
  Instant pass_began_{};
  std::optional<Instant> saved_at_;
  SavedCounts counts_;
};

}  // namespace starling
