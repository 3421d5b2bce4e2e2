/// Finds out what the blocked requests of `starling verify` cost under limits that other callers need.
///
/// A gateway may count a request in one check, and deny it in the next. So this reads the sums of all rules
/// (`engine/rule_sums.hpp`) before and after a few requests. Other traffic only adds to a sum, so the cost
/// that it finds is an upper bound.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <tuple>

#include "cli/client/asking.hpp"

namespace starling::cli {

class SideCosts {
 public:
  using Ask = std::function<std::expected<Json, std::string>(const std::string& target)>;
  explicit SideCosts(Ask ask) : ask_(std::move(ask)) {}

  /// `own_rules` count the test caller alone.
  void begin(std::set<std::string> own_rules);
  /// Call it often, because short windows are soon gone.
  void look_if_due();
  /// Ends a time in which the command has sent so many blocked requests, and their counts have arrived.
  void after(std::int64_t requests_count);

  struct Room {
    std::int64_t requests_count = INT64_MAX;  ///< that leave every limit half of what it has now
    std::string reason;
    bool is_for_traffic = false;  ///< other traffic hides whether the requests cost anything
  };
  /// For a few requests in turn, a sum that others raise too is taken to cost one hit.
  enum class For : bool { few, flood };
  Room room(For purpose) const;

 private:
  struct Group {
    std::map<std::int64_t, std::int64_t> hits;  // by window
    std::int64_t limit = 0;
    std::int64_t most_used = 0;
    std::int64_t hits_before = 0;
    std::int64_t cost = 0;  // of one request, at most
    bool is_busy = false;   // it has not grown in step with these requests
  };
  using Name =
      std::tuple<std::string, std::int64_t, std::int64_t, std::int64_t>;  // rule, kind, window, group

  void look();

  Ask ask_;
  std::set<std::string> own_rules_;
  std::map<Name, Group> groups_;
  std::set<std::string> busy_rules_;  // with a busy group
  int batches_count_ = 0;
  std::string error_;
  std::chrono::steady_clock::time_point next_look_ = std::chrono::steady_clock::time_point::max();
};

/// Calls `visit` for each window in all pages of `/v1/sums`. Returns false if the node refuses a page.
bool for_each_summed_window(const SideCosts::Ask& ask, const std::function<void(const Json&)>& visit);

}  // namespace starling::cli
