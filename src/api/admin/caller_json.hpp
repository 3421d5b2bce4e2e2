/// The parts of `/v1/counters` and `/v1/bans` that explain: why a caller is denied, which keys the operator
/// has left out, and what a change has replaced.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "admin/admin_json.hpp"
#include "admin/admin_service.hpp"
#include "admin/next_request.hpp"
#include "engine/view.hpp"
#include "rules/rules.hpp"

namespace starling::admin {

/// Adds the keys that `given` lacks. False, and nothing is added, if one of its values does not fit.
bool add_missing_keys(const std::vector<Matcher>& match, const Descriptor& given,
                      std::set<std::string>& keys);

Json limit_view_document(const LimitView& limit);

/// The same, and under a rule with `by_network` also `principal`: the name of the network's count.
Json caller_limit_document(const LimitView& limit, const Request& about, const AdminService& service);

/// The rules that may count this caller, but whose `match`, `by`, overrides or domain need further keys. It
/// names no values, because those in rules may be secrets.
Json missing_keys_document(const RuleSet& set, std::string_view domain, const Descriptor& given,
                           const AdminService& service);

/// Sets `limit_unknown` in those `counters`, `at_once` and `limits` of `document` for which a key that
/// `given` lacks, such as the caller's plan, could select another limit.
void mark_unknown_limits(const RuleSet& set, const Descriptor& given, const AdminService& service,
                         Json& document);

/// Adds `counters`, `at_once` and `limits` to the item of `missing_keys` for this rule, if `given` names its
/// caller in full, and only lacks keys that select requests, such as a path. Calls `AdminService::resolve`.
void add_counts_of_rule(const Rule& rule, std::span<const Entry> given, const NodeStatus& status,
                        AdminService& service, NextRequest& next, Json& item);

/// The query with which `/v1/counters` finds the caller of this row. Null if its name is unknown or cut, or
/// if this node lacks its rule.
Json lookup_query(const TopRow& row, const RuleSet& rules);

/// The members `replaced` and, if a bill has become lower, `warning`. `before`: the caller's counters before
/// those of `rule` were set to `used`. `window_s`: the only limit that was set.
Json replaced_counts_document(std::span<const CounterView> before, std::string_view rule, Hits used,
                              std::optional<std::uint32_t> window_s);

/// The rules that count denied requests, and that may apply to the caller's requests by further keys.
Json counting_denials_document(const RuleSet& set, std::string_view domain, const Descriptor& given);

}  // namespace starling::admin
