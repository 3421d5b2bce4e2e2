/// The steps of `starling verify` for which it blocks the test caller: `denied`, `bypass` and `holds`.
///
/// A blocked request should reach no service and count nowhere. Neither is assumed: each step stops at the
/// first request that passes, and sends only as many as the limits of other callers have room for.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "cli/verify/caller_block.hpp"
#include "cli/verify/probe.hpp"
#include "cli/verify/step.hpp"

namespace starling::cli {

class BlockedSteps {
 public:
  /// All three must outlive this. The steps add to `untested`.
  BlockedSteps(const Asking& asking, Probe& probe, std::vector<std::string>& untested);

  /// Begins the block. `allowed`: the answer that the request got without it. `status`: the node's.
  VerifyStep check_denied(const http::ClientResponse& allowed, const Json& status);
  /// Call these two only if `check_denied` was `ok`.
  VerifyStep check_bypass();
  VerifyStep check_flood();
  /// Lifts the block. Call it also after an error.
  void end();

 private:
  VerifyStep begin_block();
  VerifyStep check_first_denial();
  /// Lifts the block for one request, because the service itself may have given what looked like a denial.
  VerifyStep check_release();
  /// Repeats the blocked request on new connections, to meet each replica of the gateway.
  VerifyStep check_replicas();
  bool passes_with_made_up_key();
  bool passes_with_forged_target();
  VerifyStep explain_passed(const http::ClientResponse& answer);

  http::ClientResponse send_blocked(TestRequest request);
  /// Counts the request, and limits its time so that it ends before the block.
  TestRequest as_blocked(TestRequest request);
  /// True as soon as the cluster has denied so many checks since `Causes::on_sending`.
  bool await_denials(std::int64_t count);
  void measure_side_costs(std::int64_t requests_count);
  bool has_passed(const http::ClientResponse& answer) const;

  Probe& probe_;
  std::vector<std::string>& untested_;
  CallerBlock block_;
  bool has_token_;
  bool are_counts_late_ = false;
  http::ClientResponse allowed_;
  http::ClientResponse denial_;
  std::int64_t blocked_count_ = 0;  // requests that were sent in turn
  std::chrono::steady_clock::time_point block_ends_;
  bool has_open_requests_ = false;  // the gateway may still ask about requests of this command
};

}  // namespace starling::cli
