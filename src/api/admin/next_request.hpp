/// `next_request` of `/v1/counters`: what a caller's next check will answer.
///
/// The verdict comes from the code that decides checks (`Engine::foresee`). This file only asks for it, and
/// says which keys could change it.
#pragma once

#include <set>
#include <span>
#include <string>
#include <string_view>

#include "admin/admin_json.hpp"
#include "admin/admin_service.hpp"

namespace starling::admin {

class NextRequest {
 public:
  /// Both must outlive this.
  NextRequest(AdminService& service, const RuleSet& rules) : service_(service), rules_(rules) {}

  /// `about` has the keys of the query. `limits`: its limits.
  void ask(const Request& about, std::span<const LimitView> limits);
  /// The same for requests with further keys, which `rule` matches, or which send it as their limit.
  void ask_for_rule(std::string_view rule, const Request& about, std::span<const LimitView> limits);
  /// Replaces `ask` if the query sends a limit itself.
  void ask_with_limit(const SentLimit& sent, const Descriptor& caller);
  bool has_own_limits() const { return has_own_limits_; }
  /// The outcome depends on this key, which the query lacks.
  void leave_open(std::string_view key) { open_keys_.emplace(key); }
  /// The same for a key that can only add a denial.
  void leave_open_unless_denied(std::string_view key) { denying_keys_.emplace(key); }

  /// `missing_keys`: as in the response.
  Json document(const Json& missing_keys) const;

 private:
  Json verdict_on(const Request& about, std::span<const LimitView> limits);
  bool can_change_verdict(const Json& missing) const;

  AdminService& service_;
  const RuleSet& rules_;
  Json own_ = nullptr;
  bool has_own_limits_ = false;
  Json others_ = Json::array();
  std::size_t sent_count_ = 0;
  std::set<std::string> open_keys_;
  std::set<std::string> denying_keys_;
};

}  // namespace starling::admin
