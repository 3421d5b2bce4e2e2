/// Finds rules in which one private address has nearly all requests. That address is usually a load balancer
/// whose clients share one limit.
///
/// It looks at a bounded number of decisions in each second, and keeps one address for each rule.
#pragma once

#include <starling/request.hpp>

#include <cstdint>
#include <string>
#include <vector>

#include "base/endpoint.hpp"
#include "base/hash_tables.hpp"
#include "base/secret_keys.hpp"
#include "base/time.hpp"
#include "rules/rules.hpp"

namespace starling {

struct LoneAddress {
  std::string rule;
  std::string address;  ///< empty: it is a secret
};

class LoneAddresses {
 public:
  /// Call it once a second.
  void on_second() { samples_left_ = samples_per_s; }
  void on_rules() { by_rule_.clear(); }
  bool wants_sample() const { return samples_left_ > 0; }
  void sample(const Request& request, const Decision& decision, const RuleSet& rules,
              const SecretKeys& secrets, Instant now);

  /// By the name of the rule.
  std::vector<LoneAddress> list(const RuleSet& rules, Instant now) const;

 private:
  static constexpr std::uint32_t samples_per_s = 100;

  /// The samples since `address` first came.
  struct Run {
    Address address;
    bool is_hidden = false;
    std::uint32_t own = 0;
    std::uint32_t others = 0;
    Instant last{};
  };

  std::uint32_t samples_left_ = samples_per_s;
  absl::flat_hash_map<std::uint32_t, Run> by_rule_;
};

}  // namespace starling
