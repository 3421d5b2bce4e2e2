#include "health/watches/key_standing.hpp"

#include <utility>

namespace starling {

void KeyStanding::on_replaced(Instant now) {
  error_.clear();
  ++reloads_.ok;
  last_reload_ = now;
}

void KeyStanding::on_refused(std::string problem, Instant now) {
  error_ = std::move(problem);
  ++reloads_.failed;
  last_reload_ = now;
}

NodeStatus::Keys KeyStanding::status(const std::string& file, Instant now) const {
  NodeStatus::Keys keys{.file = file, .error = error_, .reloads = reloads_};
  if (last_reload_)
    keys.reloads.last_ms_ago =
        std::chrono::duration_cast<std::chrono::milliseconds>(now - *last_reload_).count();
  return keys;
}

}  // namespace starling
