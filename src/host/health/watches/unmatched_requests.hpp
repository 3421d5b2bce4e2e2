/// Counts the requests that no rule applied to, so that nothing limited them, with the reason and their keys.
///
/// If a gateway and the rules name a key differently, every request is allowed and nothing else shows the
/// mistake. There are three reasons. Only the first two are certainly mistakes:
/// - `domain`: no rule is for the domain of the request;
/// - `keys`: each rule of the domain needs a key that the request lacks;
/// - `values`: a rule uses the keys of the request, but with other values. This is usual if a gateway checks
///   every request and the rules are only for /login.
///
/// A request with the domain and keys of an earlier one costs a hash and a search in a few rows. The memory
/// is bounded, whatever keys clients invent, and no value is stored. A reload of the rules starts again from
/// nothing, so that the advice about a repaired mistake disappears at once. Only `totals` continue.
#pragma once

#include <starling/request.hpp>

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.hpp"
#include "health/watches/recent_count.hpp"
#include "health/watches/rule_keys.hpp"

namespace starling {

enum class UnmatchedReason : std::uint8_t { domain, keys, values };
inline constexpr std::array<std::string_view, 3> unmatched_reason_names{"domain", "keys", "values"};
using UnmatchedTotals = std::array<std::uint64_t, unmatched_reason_names.size()>;  ///< by UnmatchedReason

/// Unmatched requests of one reason since the rules came into force, for the advice and the log.
struct UnmatchedView {
  std::uint64_t recent = 0;  ///< requests, in the last ten minutes
  /// The texts are about the most frequent kind of request. Text of clients is cut and printable.
  std::string domain;
  std::string brought;             ///< its keys: "path + user"; of several descriptors: "path, user"
  std::vector<std::string> asked;  ///< combinations of keys (or domains) that the rules have
  bool has_others = false;         ///< there are other kinds of requests
  Duration quiet_for{};            ///< since the last request
};
using UnmatchedViews = std::array<UnmatchedView, unmatched_reason_names.size()>;  ///< by UnmatchedReason

/// The keys of a request, as `UnmatchedView::brought` has them.
std::string brought_by(const Request& request);

class UnmatchedRequests {
 public:
  static constexpr std::size_t kinds_max = 4;  ///< of requests, for each reason

  void on_rules(std::shared_ptr<const RuleSet> rules);
  /// Call this for each request that no limit applied to.
  void on_request(const Request& request, Instant now);

  const UnmatchedTotals& totals() const { return totals_; }
  /// Requests since the start that no rule can match because of their domain or keys.
  std::uint64_t mistakes() const {
    return totals_[static_cast<std::size_t>(UnmatchedReason::domain)] +
           totals_[static_cast<std::size_t>(UnmatchedReason::keys)];
  }
  UnmatchedViews views(Instant now) const;

 private:
  /// Requests with the same domain and keys.
  struct Kind {
    std::uint64_t hash = 0;
    std::uint64_t requests = 0;
    std::string domain;
    std::string brought;
  };
  struct Group {
    RecentCount recent;
    std::vector<Kind> kinds;
  };

  UnmatchedReason reason_of(const Request& request) const;
  void count(UnmatchedReason reason, Kind& kind, Instant now);
  std::vector<std::string> asked(UnmatchedReason reason, std::string_view domain) const;

  RuleKeys rule_keys_;
  std::array<Group, unmatched_reason_names.size()> groups_;
  UnmatchedTotals totals_{};
};

}  // namespace starling
