/// What all steps of `starling verify` need: sends a request through the gateway, and meanwhile follows what
/// the cluster counts. After the first error, nothing more is sent or asked.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "cli/verify/caller_watch.hpp"
#include "cli/verify/causes.hpp"
#include "cli/verify/side_costs.hpp"
#include "cli/verify/test_request.hpp"

namespace starling::cli {

/// Counts and overrides normally reach all nodes in half of this time.
inline constexpr std::chrono::milliseconds spreads_within{1200};
/// With thousands of callers, hits far below a limit can stay unsent for 8 s.
inline constexpr std::chrono::seconds counts_arrive_within{10};

struct VerifyOptions {
  TestRequest request;
  CallerWatch::Keys caller;
  std::int64_t hits = 1;  ///< that one request should count; 0: any number
  std::int64_t flood_count = 0;
  int deny_status = 0;  ///< of a denial of the user's own; 0: there is none
};

class Probe {
 public:
  /// `asking` must outlive this.
  Probe(const Asking& asking, VerifyOptions options);

  http::ClientResponse send(const TestRequest& request);
  /// The same, but the test goes on without a response.
  http::Fetched try_to_send(const TestRequest& request);
  /// Follows the counts until `is_done`, or for this long.
  void watch_for(std::chrono::milliseconds time, const std::function<bool()>& is_done = {});
  void look();

  /// False after an error or a signal.
  bool goes_on();
  void fail(std::string error) { error_ = std::move(error); }
  const std::string& error() const { return error_; }

  const VerifyOptions& options() const { return options_; }
  CallerWatch& watch() { return watch_; }
  const CallerWatch& watch() const { return watch_; }
  Causes& causes() { return causes_; }
  const Causes& causes() const { return causes_; }
  SideCosts& side_costs() { return side_costs_; }

 private:
  VerifyOptions options_;
  CallerWatch watch_;
  Causes causes_;
  SideCosts side_costs_;
  std::string error_;
  std::chrono::steady_clock::time_point looked_at_;
};

}  // namespace starling::cli
