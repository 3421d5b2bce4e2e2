/// Counts a node's tables and queues anew, and compares them with each other.
///
/// A counter is listed in several places: the table, a publish log for each origin, and the publish queues.
/// If its removal misses one of them, all counts stay right until its row is used again. So the checks of
/// counts notice that late or never. A recount takes time in proportion to the table, and changes nothing.
#pragma once

#include <cstddef>
#include <string>

#include "engine/engine.hpp"

namespace starling::sim {

/// Returns the first difference as text; empty if there is none.
std::string recount(const Engine& engine);

/// Recounts one node whenever it has removed something.
class RemovalWatch {
 public:
  /// Call it after each step of the node. Returns what `recount` returns.
  std::string check(const Engine& engine);

 private:
  // As of the previous call.
  std::size_t components_count_ = 0;
  std::size_t roster_size_ = 0;
};

}  // namespace starling::sim
