/// Replaces the admin token when its file changes.
///
/// As with keys, a missing or faulty file leaves the old token in force, and the status says so. Operators
/// would otherwise lose the switch for an emergency.
#pragma once

#include <memory>
#include <string>

#include "admin/access.hpp"
#include "config/disk_watcher.hpp"
#include "health/status.hpp"
#include "log/log.hpp"

namespace starling {

class TokenReloader final : private DiskWatcher::Listener {
 public:
  /// The references must outlive this.
  TokenReloader(Loop& loop, const std::string& path, admin::Access& access, NodeStatus& facts, Log log);

  void reload_now() { disk_.look(true); }

 private:
  struct Look;

  std::unique_ptr<DiskWatcher::Look> next_look() override;
  void remember(DiskWatcher::Look& /*look*/) override {}
  void tell(DiskWatcher::Look& look, bool settled) override;
  // The file is then read every two seconds.
  void on_watch_lost(const std::string& /*why*/, std::chrono::milliseconds /*looked_at_every*/) override {}
  bool concerns(std::string_view /*name*/) const override { return true; }

  std::string path_;
  admin::Access& access_;
  NodeStatus& facts_;
  Log log_;
  DiskWatcher disk_;
};

}  // namespace starling
