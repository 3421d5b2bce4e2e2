/// Finds the limit that a caller has now from its name, without a request.
///
/// The hard case is an override for something that the name lacks: the caller's plan, or one address of its
/// network. Then the limit of its last request applies, as long as the rules can still give it that amount.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "callers/secret_callers.hpp"
#include "limiter/limiter.hpp"

namespace starling {

/// `rule` is a position in the rules.
class CallerTerms {
 public:
  /// Both must outlive this.
  CallerTerms(Limiter& limiter, SecretCallers& secrets) : limiter_(limiter), secrets_(secrets) {}

  /// Call it after a change of rules or runtime overrides.
  void on_rules();
  /// True if any rule has the hard case.
  bool has_hidden_limits() const { return has_hidden_limits_; }

  struct Found {
    Terms terms;
    bool is_certain = true;  ///< false: the caller's requests may fit another override
  };
  /// Nothing if overrides may apply, and the name is missing or has a fingerprint without clues.
  std::optional<Found> find(std::uint32_t rule, std::optional<std::string_view> principal) const;
  /// Nothing if it is not known, or the caller has no such limit any more. `last`: that of its last request.
  std::optional<Hits> limit(std::uint32_t rule, const Found& found, std::uint32_t window_s,
                            std::optional<Hits> last) const;

 private:
  /// What the overrides of one rule match.
  struct Reach {
    bool has_other_keys = false;  // which names lack
    bool has_mixed_keys = false;  // one override has both kinds
    bool has_addresses = false;
    std::set<std::pair<std::uint32_t, Hits>> hidden_limits;  // of such overrides: window and amount
  };

  void note(std::uint32_t rule, const std::vector<Matcher>& match, const std::vector<Limit>& limits);
  /// True if the terms are from an override for just this caller, which beats those for groups.
  bool is_personal(const Rule& rule, const Terms& terms) const;

  Limiter& limiter_;
  SecretCallers& secrets_;
  bool has_hidden_limits_ = false;
  std::map<std::uint32_t, Reach> reaches_;  // only of rules whose callers may have different limits
};

}  // namespace starling
