/// Passes the front ends' totals of errors, and of what checks have lacked, to the node's health monitor.
/// The monitor turns them into advice, which `starling doctor` shows.
#pragma once

#include <chrono>
#include <cstdint>
#include <span>

#include "frontend/front_end_status.hpp"
#include "frontend/request_count.hpp"
#include "node/engine_driver.hpp"

namespace starling {

class FrontEndWatch {
 public:
  /// `node` must outlive this.
  FrontEndWatch(EngineDriver& node, std::chrono::milliseconds strict_wait)
      : node_(node), strict_wait_(strict_wait) {}

  /// Call it once a second.
  void look(std::span<const FrontEndStatus> front_ends, std::span<const RequestCount> requests);

 private:
  void watch_errors(std::span<const FrontEndStatus> front_ends, std::span<const RequestCount> requests);
  void watch_attributes(const FrontEndStatus& http);
  /// Reports a gateway whose timeout is too short for this node.
  void watch_waits(const GatewayWaits& waits);

  EngineDriver& node_;
  std::chrono::milliseconds strict_wait_;
  std::uint64_t watched_checks_count_ = 0;
};

}  // namespace starling
