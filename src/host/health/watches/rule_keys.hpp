/// The keys that the rules of each domain need: a request must have them before a rule can apply to it.
///
/// Even thousands of rules use only a few combinations of keys. Each combination is stored once, with its
/// first rule. This makes it cheap to distinguish a request whose keys fit no rule from one that only has
/// other values than the rules.
#pragma once

#include <starling/request.hpp>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/hash_tables.hpp"
#include "rules/rules.hpp"

namespace starling {

class RuleKeys {
 public:
  /// Combinations of one domain. If a domain has more, no request counts as lacking a key.
  static constexpr std::size_t combinations_max = 64;

  struct Domain {
    std::string_view name;
    std::vector<const Rule*> combinations;  ///< the first rule of each combination
    bool is_complete = true;                ///< false: there are more than `combinations_max`
  };

  RuleKeys() : RuleKeys(std::make_shared<const RuleSet>()) {}
  explicit RuleKeys(std::shared_ptr<const RuleSet> rules);

  /// Null if the domain has no rules. An empty name is the default domain of the rule set.
  const Domain* find(std::string_view name) const;
  const std::vector<Domain>& domains() const { return domains_; }
  const std::string& default_domain() const { return rules_->domain; }

  /// False if the keys of no descriptor fit a rule of `domain`: each rule needs a key that is missing, or is
  /// `exact` and allows no further key. Cost: O(combinations x keys x entries). Always true for a request
  /// with more than `descriptors_max` descriptors.
  static bool could_fit(const Domain& domain, const Request& request);
  static constexpr std::size_t descriptors_max = 8;

 private:
  std::shared_ptr<const RuleSet> rules_;  // never null
  std::vector<Domain> domains_;
  absl::flat_hash_map<std::string_view, std::uint32_t> by_name_;
};

}  // namespace starling
