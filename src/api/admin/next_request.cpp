#include "admin/next_request.hpp"

#include <algorithm>
#include <limits>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "admin/caller_json.hpp"
#include "frontend/ranked_limits.hpp"
#include "rules/matching.hpp"
#include "rules/sent_limit.hpp"

namespace starling::admin {
namespace {

Json verdict(std::string_view outcome, Json rule, Json reason, Json retry_after_ms) {
  return {{"outcome", outcome},
          {"rule", std::move(rule)},
          {"reason", std::move(reason)},
          {"retry_after_ms", std::move(retry_after_ms)}};
}

Json passes() {
  return verdict("passes", nullptr, nullptr, nullptr);
}

Json verdict_of(const Forecast& forecast) {
  const Decision& decision = forecast.decision;
  if (const LimitStatus* limit = forecast.waits_for) {
    return decision.allowed ? verdict("waits", limit->rule, "delay", decision.delay_ms)
                            : verdict("waits", limit->rule, "queue", nullptr);
  }
  if (decision.allowed) return passes();

  const LimitStatus& limit = *RankedLimits(decision).tightest();
  return verdict("denied", limit.rule, name(limit.denial),
                 denies_for_ever(limit) ? Json(nullptr) : Json(limit.reset_ms));
}

bool is_sent(const Request& about) {
  return about.domain.starts_with(sent_domain_prefix);
}

/// Each caller may send other amounts under one name, and the rule has those of the last one. An amount that
/// this node does not know denies nothing here.
std::shared_ptr<SentLimit> as_last_sent(const Rule& rule, std::span<const LimitView> limits) {
  auto sent = std::make_shared<SentLimit>();
  sent->rule = rule;
  for (Limit& limit : sent->rule.limits) {
    const auto view = std::ranges::find(limits, limit.window_s, &LimitView::per_s);
    if (view != limits.end() && limit.burst == 0) limit.requests = view->limit.value_or(limit_requests_max);
  }
  return sent;
}

bool lacks_amount(const LimitView& limit) {
  return limit.source == LimitSource::request && !limit.limit;
}

}  // namespace

void NextRequest::ask(const Request& about, std::span<const LimitView> limits) {
  own_ = verdict_on(about, limits);
  has_own_limits_ = !limits.empty();

  // These lists decide whether a spent limit denies.
  for (const LimitView& limit : limits) {
    const Rule* rule = limit.denial == Denial::none ? nullptr : find_rule(rules_, limit.rule);
    if (rule == nullptr) continue;
    for (const Caller& caller : limit.enforced ? rule->ignoring : rule->enforcing)
      add_missing_keys(caller.match, about.descriptors.front(), open_keys_);
  }
}

void NextRequest::ask_for_rule(std::string_view rule, const Request& about,
                               std::span<const LimitView> limits) {
  Json other = verdict_on(about, limits);
  other["matching"] = rule;
  others_.push_back(std::move(other));
  sent_count_ += is_sent(about) ? 1 : 0;
}

void NextRequest::ask_with_limit(const SentLimit& sent, const Descriptor& caller) {
  own_ = verdict_on({.descriptors = std::span(&caller, 1), .sent = &sent}, {});
  open_keys_.clear();
  denying_keys_.clear();
}

/// It asks as a gateway that can wait, and that does not know the cost yet.
Json NextRequest::verdict_on(const Request& about, std::span<const LimitView> limits) {
  Request check{.domain = about.domain,
                .descriptors = about.descriptors,
                .delay_ms_max = std::numeric_limits<std::uint32_t>::max(),
                .sent = about.sent,
                .ticket = new_ticket,
                .has_no_hits = true};

  std::shared_ptr<SentLimit> sent;
  if (const Rule* rule =
          is_sent(about) ? find_rule(rules_, about.domain.substr(sent_domain_prefix.size())) : nullptr) {
    sent = as_last_sent(*rule, limits);
    check.domain = {};
    check.sent = sent.get();
    if (std::ranges::any_of(limits, lacks_amount)) open_keys_.emplace("starling-limit");
  }
  return verdict_of(service_.foresee(check));
}

Json NextRequest::document(const Json& missing_keys) const {
  // A check that sends its limit meets no rule. So if that is all that the caller has, it is the one meant.
  const bool has_only_sent =
      sent_count_ == 1 && others_.size() == 1 && !has_own_limits_ && missing_keys.empty();
  Json next = has_only_sent ? others_.front() : own_;
  if (next.is_null()) next = passes();
  next.erase("matching");

  std::set<std::string> keys = open_keys_;
  if (next["outcome"] != "denied") keys.insert(denying_keys_.begin(), denying_keys_.end());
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

/// A further rule can deny a request. But it lifts a denial only if it is the denying rule with an override,
/// an alternative to that rule, or its replacement.
bool NextRequest::can_change_verdict(const Json& missing) const {
  if (own_.is_null() || own_["outcome"] != "denied" || missing["rule"] == own_["rule"]) return true;

  const Rule* denying = find_rule(rules_, own_["rule"].get_ref<const std::string&>());
  const Rule* further = find_rule(rules_, missing["rule"].get_ref<const std::string&>());
  if (denying == nullptr || further == nullptr) return false;
  return (denying->quota_mode && further->quota_mode) ||
         std::ranges::count(further->replaces, denying->name) > 0;
}

}  // namespace starling::admin
