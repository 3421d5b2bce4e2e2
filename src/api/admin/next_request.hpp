/// `next_request` of `/v1/counters`: what a caller's next check will answer.
///
/// The verdict comes from the code that decides checks (`Engine::foresee`). This file only asks for it, and
/// says which keys could change it.
#pragma once

#include <span>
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
  void ask_for_rule(const Rule& rule, const Request& about, std::span<const LimitView> limits);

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
};

}  // namespace starling::admin
