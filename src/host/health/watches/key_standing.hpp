/// Remembers how the reloads of the key file have ended, for the status.
#pragma once

#include <optional>
#include <string>

#include "base/time.hpp"
#include "health/status.hpp"

namespace starling {

class KeyStanding {
 public:
  /// The keys were replaced.
  void on_replaced(Instant now);
  /// The changed key file was invalid; `problem` is one line of text.
  void on_refused(std::string problem, Instant now);

  /// `file`: path of the key file; empty if there is none.
  NodeStatus::Keys status(const std::string& file, Instant now) const;
  bool last_reload_ok() const { return error_.empty(); }
  const NodeStatus::Reloads& reloads() const { return reloads_; }

 private:
  std::string error_;
  NodeStatus::Reloads reloads_;  // `last_ms_ago` is unset here; `status` computes it from `last_reload_`
  std::optional<Instant> last_reload_;
};

}  // namespace starling
