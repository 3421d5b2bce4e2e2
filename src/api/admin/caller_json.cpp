#include "admin/caller_json.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "admin/override_document.hpp"
#include "base/amount_text.hpp"
#include "callers/principal_text.hpp"
#include "http/query.hpp"
#include "rules/duration_text.hpp"
#include "rules/matching.hpp"

namespace starling::admin {
namespace {

constexpr std::size_t rules_with_missing_keys_max = 20;

bool has_unknown_limit(const Rule& rule, const Descriptor& given, const AdminService& service) {
  // An override that names the whole caller beats those for groups.
  bool has_personal = false;
  bool may_have_personal = false;
  bool may_be_in_group = false;
  const auto consider = [&](const std::vector<Matcher>& match) {
    std::set<std::string> missing;
    if (match.empty() || !add_missing_keys(match, given, missing)) return;
    bool is_personal = true;
    for_each_caller_key(rule, [&](std::string_view key) {
      const auto matcher = std::ranges::find(match, key, &Matcher::key);
      is_personal = is_personal && matcher != match.end() && matcher->kind == Matcher::Kind::equal;
    });
    has_personal = has_personal || (is_personal && missing.empty());
    may_have_personal = may_have_personal || (is_personal && !missing.empty());
    may_be_in_group = may_be_in_group || (!is_personal && !missing.empty());
  };
  for (const Override& other : rule.overrides)
    if (other.unlimited || !other.limits.empty() || other.at_once) consider(other.match);
  for (const OverrideView& other : service.overrides_near(rule, given))
    if (other.what.kind == RuntimeOverride::Kind::limits) consider(other.what.match);
  return may_have_personal || (may_be_in_group && !has_personal);
}

void mark_limits_of(const Rule& rule, Json& document) {
  for (const char* list : {"counters", "at_once", "limits"}) {
    for (Json& item : document[list]) {
      if (item["rule"] != rule.name) continue;
      item["limit_unknown"] = true;
      if (item.contains("remaining")) item["remaining"] = nullptr;
    }
  }
}

}  // namespace

bool add_missing_keys(const std::vector<Matcher>& match, const Descriptor& given,
                      std::set<std::string>& keys) {
  const auto is_missing = [&](const Matcher& matcher) { return find_entry(given, matcher.key) == nullptr; };
  for (const Matcher& matcher : match)
    if (!is_missing(matcher) && !fits(std::span(&matcher, 1), given)) return false;
  for (const Matcher& matcher : match)
    if (is_missing(matcher)) keys.insert(matcher.key);
  return true;
}

Json limit_view_document(const LimitView& limit) {
  const bool is_unlimited = limit.kind == LimitKind::unlimited;
  Json document = {{"rule", limit.rule},
                   {"per", has_window(limit.kind) ? Json(format_limit_window(limit.per_s)) : Json(nullptr)},
                   {"limit", limit.limit && !is_unlimited ? Json(*limit.limit) : Json(nullptr)},
                   {"unit", name(limit.unit)},
                   {"unlimited", is_unlimited},
                   {"source", name(limit.source)},
                   {"enforced", limit.enforced},
                   {"denial", name(limit.denial)},
                   {"used", limit.used},
                   {"remaining", limit.remaining ? Json(*limit.remaining) : Json(nullptr)},
                   {"reset_ms", limit.resets_at ? Json(limit.reset_ms) : Json(nullptr)},
                   {"resets_at", limit.resets_at ? Json(time_text(*limit.resets_at)) : Json(nullptr)}};
  if (limit.is_ignored) document["ignored"] = true;
  if (limit.only_bills) document["only_bills"] = true;
  if (limit.burst > 0) document["burst"] = limit.burst;
  if (limit.vendor_used > 0) document["vendor_used"] = limit.vendor_used;
  if (limit.banned_for_ms > 0) document["banned_for_ms"] = limit.banned_for_ms;
  if (!limit.shrinks_with.empty())
    document.update({{"shrinks_with", limit.shrinks_with}, {"shrunk_to", limit.shrunk_to}});
  if (limit.expires_at) document["expires_at"] = time_text(*limit.expires_at);
  if (limit.open + limit.failed + limit.without_status > 0)
    document.update(
        {{"open", limit.open}, {"failed", limit.failed}, {"without_status", limit.without_status}});
  if (limit.is_shared) document["shared"] = true;
  for (const auto& [window, count] : limit.checks) document["checks"][std::to_string(window.value)] = count;
  for (const auto& [window, count] : limit.costs) document["costs"][std::to_string(window.value)] = count;
  if (limit.running) document["running"] = *limit.running;
  return document;
}

Json caller_limit_document(const LimitView& limit, const Request& about, const AdminService& service) {
  Json document = limit_view_document(limit);
  if (limit.is_by_network && limit.kind != LimitKind::unlimited)
    document["principal"] = service.caller_text(about, limit.rule);
  return document;
}

Json counting_denials_document(const RuleSet& set, std::string_view domain, const Descriptor& given) {
  const auto in_full = [&](std::string_view text) {
    return text.empty() ? std::string_view(set.domain) : text;
  };
  std::set<std::pair<Hits, std::string_view>> lowest;
  for (const Rule& rule : set.rules) {
    std::set<std::string> keys;
    if (rule.count_denied != CountDenied::all || rule.limits.empty() ||
        in_full(rule.domain) != in_full(domain))
      continue;
    if (!add_missing_keys(rule.match, given, keys)) continue;
    for_each_caller_key(rule, [&](std::string_view key) {
      if (find_entry(given, key) == nullptr) keys.emplace(key);
    });
    if (keys.empty()) continue;
    lowest.emplace(std::ranges::min(rule.limits, {}, &Limit::requests).requests, rule.name);
    if (lowest.size() > rules_with_missing_keys_max) lowest.erase(std::prev(lowest.end()));
  }
  Json list = Json::array();
  for (const auto& [limit, rule] : lowest) list.push_back({{"rule", rule}, {"limit", limit}});
  return list;
}

Json missing_keys_document(const RuleSet& set, std::string_view domain, const Descriptor& given,
                           const AdminService& service) {
  const auto in_full = [&](std::string_view text) {
    return text.empty() ? std::string_view(set.domain) : text;
  };
  std::set<std::string_view> shared;  // they decide on this caller's share, whatever their keys are
  for (const Rule& rule : set.rules)
    if (!rule.shrinks_with.empty() && fits(rule, given)) shared.insert(rule.shrinks_with);
  Json list = Json::array();
  for (const Rule& rule : set.rules) {
    if (list.size() == rules_with_missing_keys_max) break;
    std::set<std::string> keys;
    if (rule.is_sent || !add_missing_keys(rule.match, given, keys)) continue;
    bool has_given_key = keys.size() < rule.match.size();
    for_each_caller_key(rule, [&](std::string_view key) {
      if (find_entry(given, key) == nullptr)
        keys.emplace(key);
      else
        has_given_key = true;
    });
    if (!has_given_key && !shared.contains(rule.name)) continue;
    if (in_full(rule.domain) != in_full(domain)) keys.emplace("domain");
    const bool applies = keys.empty();
    if (applies) {
      for (const Override& other : rule.overrides) add_missing_keys(other.match, given, keys);
      for (const OverrideView& other : service.overrides_near(rule, given))
        add_missing_keys(other.what.match, given, keys);
    }
    if (!keys.empty()) list.push_back({{"rule", rule.name}, {"keys", keys}, {"for_overrides", applies}});
  }
  return list;
}

void mark_unknown_limits(const RuleSet& set, const Descriptor& given, const AdminService& service,
                         Json& document) {
  std::set<std::string> names;
  for (const Json& limit : document["limits"]) names.insert(limit["rule"].get<std::string>());
  for (const Rule& rule : set.rules)
    if (!rule.is_sent && names.contains(rule.name) && has_unknown_limit(rule, given, service))
      mark_limits_of(rule, document);
}

void add_counts_of_rule(const Rule& rule, std::span<const Entry> given, const NodeStatus& status,
                        AdminService& service, NextRequest& next, Json& item) {
  const auto lacks = [&](std::string_view key) { return find_entry({.entries = given}, key) == nullptr; };
  bool lacks_caller = false;
  for_each_caller_key(rule, [&](std::string_view key) { lacks_caller = lacks_caller || lacks(key); });
  if (lacks_caller) return;
  // All values that the rule matches lead to the same counters, and each matcher fits its own text.
  std::vector<Entry> entries(given.begin(), given.end());
  for (const Matcher& matcher : rule.match)
    if (lacks(matcher.key) && matcher.kind == Matcher::Kind::equal)
      entries.push_back({.key = matcher.key, .value = matcher.text});
  const std::size_t certain_count = entries.size();
  std::deque<std::string> samples;
  for (const Matcher& matcher : rule.match)
    if (lacks(matcher.key) && matcher.kind != Matcher::Kind::equal)
      entries.push_back(
          {.key = matcher.key, .value = samples.emplace_back(matcher.alternatives().front().to_string())});
  const auto resolved = service.resolve(rule.domain, entries, rule.name);
  if (!resolved) return;
  const Descriptor descriptor{.entries = *resolved};
  const Request about{.domain = rule.domain, .descriptors = std::span(&descriptor, 1), .hits = 0};
  const std::vector<LimitView> limits = service.limits(about);
  for (const LimitView& limit : limits)
    if (limit.rule == rule.name) item["limits"].push_back(caller_limit_document(limit, about, service));
  if (!item.contains("limits")) return;
  std::vector<CounterView> views = service.counters(about);
  std::erase_if(views, [&](const CounterView& view) { return view.rule != rule.name; });
  Json counted = counters_document(status, views);
  for (const char* list : {"counters", "at_once"}) item[list] = std::move(counted[list]);
  if (has_unknown_limit(rule, {.entries = resolved->first(certain_count)}, service))
    mark_limits_of(rule, item);
  else
    next.ask_for_rule(rule.name, about, limits);
}

Json lookup_query(const TopRow& row, const RuleSet& rules) {
  const Rule* rule = row.named ? find_rule(rules, row.rule) : nullptr;
  if (rule == nullptr || is_cut_principal(row.principal)) return nullptr;

  std::vector<Entry> entries = read_principal(rule, row.principal);
  add_fixed_keys(*rule, entries);
  if (!rule->domain.empty()) entries.push_back({.key = "domain", .value = rule->domain});

  std::string query;
  for (const Entry& entry : entries) http::append_query_parameter(query, entry.key, entry.value);
  return query.empty() ? query : query.substr(1);
}

Json replaced_counts_document(std::span<const CounterView> before, std::string_view rule, Hits used,
                              std::optional<std::uint32_t> window_s) {
  Json replaced = Json::array();
  std::string warning;
  for (const CounterView& counter : before) {
    const std::uint32_t per_s = counter.bucket.burst > 0 ? counter.bucket.per_s : counter.window_s;
    if (counter.rule != rule || !has_window(counter.kind) || counter.reset_ms == 0 ||
        per_s != window_s.value_or(per_s))
      continue;
    const std::string per = format_limit_window(per_s);
    replaced.push_back(
        {{"per", per}, {"used", counter.used + counter.slid_in}, {"unit", name(counter.unit)}});
    if (counter.kind == LimitKind::calendar && used < counter.used)
      warning += fmt::format(
          "This takes {0} {1} off the bill of this {2}; to undo it, set the same rule and caller with `--per "
          "{2} --used {3}`. ",
          format_amount(counter.used - used, counter.unit), name(counter.unit), per,
          format_amount(counter.used, counter.unit));
  }
  Json document = {{"replaced", std::move(replaced)}};
  if (!warning.empty())
    document["warning"] = warning +
                          "To keep the bill, reset only a short window with --per, raise the limit with "
                          "`starling override set`, or let the caller pass with `starling ignore add`.";
  return document;
}

}  // namespace starling::admin
