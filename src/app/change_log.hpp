/// Logs what a reload has changed, in the words of `starling config diff`. Whatever may be a credential
/// appears as its fingerprint.
///
/// Rules are compared in a thread. Of the rules that come meanwhile, only the last ones are compared.
#pragma once

#include <memory>
#include <utility>

#include "config/settings.hpp"
#include "io/background.hpp"
#include "log/log.hpp"
#include "node/engine_driver.hpp"
#include "rules/rules.hpp"

namespace starling {

class ChangeLog {
 public:
  /// `node` and `settings` must outlive this.
  ChangeLog(Loop& loop, const EngineDriver& node, const Settings& settings, Log log)
      : node_(node), settings_(settings), log_(std::move(log)), job_(loop) {}

  /// Call it with the first rules too.
  void on_rules(std::shared_ptr<const RuleSet> rules);

 private:
  void compare();

  const EngineDriver& node_;
  const Settings& settings_;
  Log log_;
  std::shared_ptr<const RuleSet> compared_;  // null if they were too large to compare
  std::shared_ptr<const RuleSet> latest_;
  bool has_rules_ = false;
  BackgroundJob job_;
};

}  // namespace starling
