#include "admin/next_request.hpp"

#include <algorithm>
#include <limits>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "frontend/ranked_limits.hpp"
#include "rules/sent_limit.hpp"

namespace starling::admin {
namespace {

Json verdict(std::string_view outcome, Json rule, Json reason, Json retry_after_ms) {
  return {{"outcome", outcome},
          {"rule", std::move(rule)},
          {"reason", std::move(reason)},
          {"retry_after_ms", std::move(retry_after_ms)}};
}

Json verdict_of(const Forecast& forecast) {
  const Decision& decision = forecast.decision;
  if (const LimitStatus* limit = forecast.waits_for) {
    return decision.allowed ? verdict("waits", limit->rule, "delay", decision.delay_ms)
                            : verdict("waits", limit->rule, "queue", nullptr);
  }
  if (decision.allowed) return verdict("passes", nullptr, nullptr, nullptr);

  const LimitStatus& limit = *RankedLimits(decision).tightest();
  return verdict("denied", limit.rule, name(limit.denial),
                 denies_for_ever(limit) ? Json(nullptr) : Json(limit.reset_ms));
}

/// Each caller may send other amounts under one name, and the rule has those of the last one.
std::shared_ptr<SentLimit> as_last_sent(const Rule& rule, std::span<const LimitView> limits) {
  auto sent = std::make_shared<SentLimit>();
  sent->rule = rule;
  for (Limit& limit : sent->rule.limits) {
    const auto view = std::ranges::find(limits, limit.window_s, &LimitView::per_s);
    if (view != limits.end() && view->limit && limit.burst == 0) limit.requests = *view->limit;
  }
  return sent;
}

}  // namespace

void NextRequest::ask(const Request& about, std::span<const LimitView> limits) {
  own_ = verdict_on(about, limits);
  has_own_limits_ = !limits.empty();
}

void NextRequest::ask_for_rule(const Rule& rule, const Request& about, std::span<const LimitView> limits) {
  Json other = verdict_on(about, limits);
  other["matching"] = rule.name;
  others_.push_back(std::move(other));
  sent_count_ += rule.is_sent ? 1 : 0;
}

/// It asks as a gateway that can wait, and that does not know the cost yet.
Json NextRequest::verdict_on(const Request& about, std::span<const LimitView> limits) {
  Request check{.domain = about.domain,
                .descriptors = about.descriptors,
                .delay_ms_max = std::numeric_limits<std::uint32_t>::max(),
                .ticket = new_ticket,
                .has_no_hits = true};

  std::shared_ptr<SentLimit> sent;
  if (about.domain.starts_with(sent_domain_prefix)) {
    const auto rule = std::ranges::find(rules_.rules, about.domain, &Rule::domain);
    if (rule != rules_.rules.end() && rule->is_sent) {
      sent = as_last_sent(*rule, limits);
      check.domain = {};
      check.sent = sent.get();
    }
  }
  return verdict_of(service_.foresee(check));
}

Json NextRequest::document(const Json& missing_keys) const {
  // A check that sends its limit meets no rule. So if that is all that the caller has, it is the one meant.
  const bool has_only_sent =
      sent_count_ == 1 && others_.size() == 1 && !has_own_limits_ && missing_keys.empty();
  Json next = has_only_sent ? others_.front() : own_;
  if (next.is_null()) next = verdict("passes", nullptr, nullptr, nullptr);
  next.erase("matching");

  std::set<std::string> keys;
  for (const Json& missing : missing_keys)
    if (can_change_verdict(missing)) keys.insert(missing["keys"].begin(), missing["keys"].end());
  if (sent_count_ > 0 && !has_only_sent) keys.emplace("starling-name");

  Json others = Json::array();
  for (const Json& other : others_)
    if (other["outcome"] != "passes" && other["rule"] != next["rule"]) others.push_back(other);

  next["depends_on"] = keys;
  next["others"] = std::move(others);
  return next;
}

/// A further rule can deny a request. But only an override of the rule that denies, or an alternative to it,
/// can let it pass.
bool NextRequest::can_change_verdict(const Json& missing) const {
  if (own_.is_null() || own_["outcome"] != "denied" || missing["rule"] == own_["rule"]) return true;
  const auto is_alternative = [&](const Json& name) {
    const auto rule = std::ranges::find(rules_.rules, name.get_ref<const std::string&>(), &Rule::name);
    return rule != rules_.rules.end() && rule->quota_mode;
  };
  return is_alternative(own_["rule"]) && is_alternative(missing["rule"]);
}

}  // namespace starling::admin
