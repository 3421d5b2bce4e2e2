#include "cli/verify/differing_keys.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <optional>
#include <set>
#include <vector>

#include "base/shown_text.hpp"
#include "rules/rules.hpp"

namespace starling::cli {
namespace {

using KeyNames = std::set<std::string>;

/// A node lists no more rules of a request (`health/watches/request_sample.cpp`).
constexpr std::size_t sampled_rules_max = 5;

/// The rule's `by`, or its default.
KeyNames keys_of_caller(const Json& rule) {
  KeyNames keys;
  for (const Json& key : member_of(rule, "by"))
    if (key.is_string()) keys.insert(shown(key.get<std::string>()));
  if (rule.contains("by")) return keys;

  const Json& match = member_of(rule, "match");
  for (const auto& entry : match.items()) {
    const std::string value = text_of(match, entry.key());
    const bool is_list = value.starts_with('[');
    if (!is_list && Matcher::read(entry.key(), value).distinguishes()) keys.insert(shown(entry.key()));
  }
  return keys;
}

/// The keys of the rule's `match` that the request lacks.
KeyNames unsent_keys(const Json& rule, const Json& request) {
  // The node writes "path + user, plan", and ends a list that is too long with "...".
  std::string sent = fmt::format(" {} ", text_of(request, "keys"));
  std::ranges::replace(sent, ',', ' ');
  KeyNames keys;
  if (request.is_null() || sent.contains("...")) return keys;
  for (const auto& entry : member_of(rule, "match").items())
    if (sent.find(fmt::format(" {} ", shown(entry.key()))) == std::string::npos)
      keys.insert(shown(entry.key()));
  return keys;
}

/// Not set if the node does not tell.
std::optional<bool> has_matched(const Json& rule, const Json& request) {
  const Json& rules = member_of(request, "rules");
  if (std::find(rules.begin(), rules.end(), member_of(rule, "name")) != rules.end()) return true;
  if (request.is_null() || rules.size() >= sampled_rules_max) return std::nullopt;
  return false;
}

/// One of these keys must differ, if the rule has not counted the caller.
KeyNames doubtful_keys(const Json& rule, std::optional<bool> is_matched) {
  KeyNames keys;
  // The rule has matched, but has counted another caller, or an override has applied.
  if (is_matched.value_or(true)) {
    keys = keys_of_caller(rule);
    for (const Json& each : member_of(rule, "overrides"))
      for (const auto& entry : member_of(each, "match").items()) keys.insert(shown(entry.key()));
  }

  // The rule has not matched. With `exact`, any further key of the gateway explains that too.
  if (!is_matched.value_or(false)) {
    if (flag_of(rule, "exact")) return {};
    for (const auto& entry : member_of(rule, "match").items())
      if (entry.value() != "*") keys.insert(shown(entry.key()));
  }
  return keys;
}

/// "method or path, and for user". A set that contains another one says nothing more.
std::string alternatives_text(const std::set<KeyNames>& sets) {
  std::vector<std::string> parts;
  for (const KeyNames& keys : sets) {
    const auto is_narrower = [&](const KeyNames& other) {
      return other != keys && std::ranges::includes(keys, other);
    };
    if (std::ranges::none_of(sets, is_narrower)) parts.push_back(fmt::to_string(fmt::join(keys, " or ")));
  }
  return fmt::to_string(fmt::join(parts, ", and for "));
}

}  // namespace

std::string name_differing_keys(const KeyEvidence& evidence) {
  const Json& request = evidence.request;
  // Nothing shows that the gateway has asked at all.
  if (request.is_null() && evidence.counting_rules.empty()) return {};

  KeyNames proved;
  for (const Json& rule : evidence.counting_rules) proved.merge(keys_of_caller(rule));

  KeyNames unsent;
  std::set<KeyNames> doubts;
  for (const Json& rule : evidence.missing_rules) {
    if (!request.is_null() && text_of(request, "domain") != text_of(rule, "domain")) continue;
    if (KeyNames keys = unsent_keys(rule, request); !keys.empty()) {
      unsent.merge(keys);
      continue;
    }
    KeyNames keys = doubtful_keys(rule, has_matched(rule, request));
    std::erase_if(keys, [&](const std::string& key) { return proved.contains(key); });
    if (!keys.empty()) doubts.insert(std::move(keys));
  }

  if (!unsent.empty()) return fmt::format("That check lacks {}.", fmt::join(unsent, " or "));
  if (doubts.empty()) return {};
  const bool is_path =
      std::ranges::any_of(doubts, [](const KeyNames& keys) { return keys.contains("path"); });
  return fmt::format("It probably sent {} for {}.{}",
                     request.is_null() ? "no value or another one" : "another value",
                     alternatives_text(doubts),
                     is_path ? " If it rewrites the path, see /usr/share/starling/docs/website.md." : "");
}

}  // namespace starling::cli
