/// Watches the key file, and reads it when it has changed.
///
/// The file has only a few hundred bytes, so each check reads it completely. No times need to be compared,
/// and a changed file mode is noticed too. The check compares the parsed keys, so the text of the file is
/// never kept.
#pragma once

#include <chrono>
#include <expected>
#include <memory>
#include <string>
#include <string_view>

#include "config/disk_watcher.hpp"
#include "io/loop.hpp"
#include "wire/key_ring.hpp"

namespace starling {

class KeyWatcher final : private DiskWatcher::Listener {
 public:
  class Listener {
   public:
    /// The file has new valid keys. The watcher may be destroyed in this call and in the next one.
    virtual void on_keys(const wire::KeyRing& keys) = 0;
    /// The file has changed and is now invalid, or cannot be read; `problem` is one line of text.
    virtual void on_bad_keys(const std::string& problem) = 0;
    /// See `DiskWatcher::Listener::on_watch_lost`.
    virtual void on_key_watch_lost(const std::string& why, std::chrono::milliseconds looked_at_every) = 0;
    /// All requested checks are done, and their results have been reported.
    virtual void on_keys_settled() {}

   protected:
    ~Listener() = default;
  };

  using Options = DiskWatcher::Options;

  /// Checks the disk once as soon as the loop runs, for changes since the owner read `known`. `loop` and
  /// `listener` must outlive the watcher.
  KeyWatcher(Loop& loop, Options options, wire::KeyRing known, Listener& listener);

  /// Checks the file now. Reports only a change.
  void look_now() { disk_.look(true); }

 private:
  /// Result of the last check.
  using Seen = std::expected<wire::KeyRing, std::string>;
  struct Look;

  std::unique_ptr<DiskWatcher::Look> next_look() override;
  void remember(DiskWatcher::Look& look) override;
  void tell(DiskWatcher::Look& look, bool settled) override;
  void on_watch_lost(const std::string& why, std::chrono::milliseconds looked_at_every) override;
  bool concerns(std::string_view) const override { return true; }

  const std::string path_;
  Listener& listener_;
  std::shared_ptr<const Seen> seen_;
  DiskWatcher disk_;
};

}  // namespace starling
