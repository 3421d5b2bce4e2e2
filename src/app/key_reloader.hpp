/// Reloads the key file when it changes.
///
/// An invalid file is refused as a whole: the old keys stay in force, the node continues as before, and the
/// log and `/v1/status` give the reason.
#pragma once

#include <chrono>
#include <functional>
#include <string>

#include "config/key_watcher.hpp"
#include "log/log.hpp"
#include "node/engine_driver.hpp"

namespace starling {

class KeyReloader final : private KeyWatcher::Listener {
 public:
  struct Options {
    std::string path;
    std::function<void()> on_settled;  ///< called when all changes are read, and in force or refused
  };

  /// `loop` and `node` must outlive this object. `known`: the keys with which the node was started.
  KeyReloader(Loop& loop, EngineDriver& node, Options options, wire::KeyRing known, Log log);

  void reload_now() { watcher_.look_now(); }

 private:
  void on_keys(const wire::KeyRing& keys) override;
  void on_bad_keys(const std::string& problem) override;
  void on_key_watch_lost(const std::string& why, std::chrono::milliseconds looked_at_every) override;
  void on_keys_settled() override { options_.on_settled(); }

  EngineDriver& node_;
  const Options options_;
  Log log_;
  KeyWatcher watcher_;
};

}  // namespace starling
