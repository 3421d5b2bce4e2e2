/// Tells the log and the status of edits that restart counts or change their unit (`rules/rule_edits.hpp`).
///
/// Large rule sets are compared in a thread. Of the rules that come meanwhile, only the last ones are
/// compared.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "io/background.hpp"
#include "log/log.hpp"
#include "rules/rule_edits.hpp"

namespace starling {

class EditWatch {
 public:
  static constexpr std::size_t logged_max = 100;  ///< of one change
  static constexpr std::size_t listed_max = 10;

  EditWatch(Loop& loop, Log log) : log_(std::move(log)), job_(loop) {}

  /// Gets large data that is no longer needed, to delete it in a thread. Without one it is deleted at once.
  using Dispose = std::function<void(std::shared_ptr<const void>)>;
  void dispose_by(Dispose dispose) { dispose_ = std::move(dispose); }

  /// Call it with the first rules too.
  void on_rules(std::shared_ptr<const RuleSet> rules);
  /// A line for each edit that is recent and not undone, and one for all beyond `listed_max`.
  std::vector<std::string> texts(WallTime wall) const;

 private:
  using Edits = std::shared_ptr<const std::vector<RuleEdit>>;

  void compare();
  void take(Edits edits);

  Dispose dispose_;
  Log log_;
  std::shared_ptr<const RuleSet> compared_;
  std::shared_ptr<const RuleSet> latest_;
  Edits edits_ = std::make_shared<std::vector<RuleEdit>>();
  BackgroundJob job_;
};

}  // namespace starling
