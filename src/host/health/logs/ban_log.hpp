/// Logs each ban that this node begins, also without `--log-denials`. In a flood it logs a few each second,
/// and the number of the others.
#pragma once

#include <cstdint>
#include <utility>

#include "base/secret_keys.hpp"
#include "limiter/limiter.hpp"
#include "log/log.hpp"

namespace starling {

class BanLog {
 public:
  static constexpr std::uint64_t lines_per_s_max = 100;

  /// `secret_keys` must outlive this.
  BanLog(Log log, const SecretKeys& secret_keys) : log_(std::move(log)), secret_keys_(secret_keys) {}

  void on_decision(const Request& request, const CountedDecision& decision, const RuleSet& rules) {
    if (decision.has_banned) [[unlikely]]
      say(request, decision, rules);
  }
  void on_second();

 private:
  void say(const Request& request, const CountedDecision& decision, const RuleSet& rules);

  Log log_;
  const SecretKeys& secret_keys_;
  std::uint64_t bans_count_ = 0;  // in this second
};

}  // namespace starling
