#include "app/node_service.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <string_view>
#include <utility>

#include "admin/override_reach.hpp"
#include "base/endpoint.hpp"
#include "health/logs/override_texts.hpp"
#include "metrics/page.hpp"
#include "rules/caller_networks.hpp"
#include "rules/matching.hpp"

namespace starling {
namespace {

bool is_meant(std::string_view rule, std::string_view only_rule) {
  return only_rule.empty() || rule == only_rule;
}

/// Calls `count` with a request of this caller. Returns 0 if one of its fingerprints is unknown.
template <class Count>
std::size_t count_about(EngineDriver& node, std::string_view domain, std::span<const Entry> caller,
                        std::string_view only_rule, const Count& count) {
  const auto resolved = node.resolve(domain, caller, only_rule);
  if (!resolved) return 0;

  const Descriptor descriptor{.entries = *resolved};
  const Request about{.domain = domain, .descriptors = std::span(&descriptor, 1), .hits = 0};
  return static_cast<std::size_t>(count(about));
}

/// True if a rule counts the parts of this network apart. One of its addresses then cannot stand for it.
bool has_several_callers(std::string_view network, const RuleSet& rules, std::string_view rule_name) {
  const auto rule = std::ranges::find(rules.rules, rule_name, &Rule::name);
  if (rule == rules.rules.end() || !rule->by_network) return false;

  const std::string_view first = network.substr(0, network.find('/'));
  return counted_network(*rule->by_network, network) != counted_network(*rule->by_network, first);
}

/// Some addresses of a network. Its first may be exempt, or outside the networks that a rule matches.
std::vector<std::string> addresses_in(const Network& network, std::string_view key, const RuleSet& rules) {
  Address last = network.address();
  for (std::size_t bit = network.bits(); bit < Network::bits_max; ++bit)
    last.bytes.at(bit / 8) |= static_cast<std::uint8_t>(0x80U >> bit % 8);
  std::vector<std::string> addresses{network.address().to_string(), last.to_string()};

  for (const Rule& rule : rules.rules) {
    const auto matcher = std::ranges::find(rule.match, key, &Matcher::key);
    if (!rule.by_network || matcher == rule.match.end()) continue;
    for (const Matcher& choice : matcher->alternatives()) {
      const auto part = choice.network ? choice.network : Network::parse_value(choice.text);
      if (!part || !network.contains(*part)) continue;
      addresses.push_back(part->address().to_string());
      break;
    }
  }
  return addresses;
}

}  // namespace

std::string NodeService::metrics() {
  return metrics::page({.node = node_.counts(),
                        .front_ends = views_.front_ends(),
                        .requests = views_.requests(),
                        .loop_busy = loop_meter_.busy(),
                        .process = metrics::process_usage()});
}

tl::expected<std::span<const Entry>, std::string> NodeService::resolve(std::string_view domain,
                                                                       std::span<const Entry> given,
                                                                       std::string_view only_rule) {
  std::vector<Entry> caller(given.begin(), given.end());
  spelling_.apply(caller);
  // A gateway may mark any value as an address. Only the counts tell whether it has done so.
  networks_.clear();
  for (Entry& entry : caller) {
    const auto address = Address::parse(entry.value);
    if (!address || !entry.counted_as.empty()) continue;
    Entry other = entry;
    networks_.assign(other, *address);
    if (other.counted_as.empty() && other.value == entry.value) continue;
    const std::size_t as_text = traces_of(domain, caller, only_rule);
    std::swap(entry, other);
    if (traces_of(domain, caller, only_rule) <= as_text) entry = other;
  }
  give_addresses_to_networks(domain, caller, only_rule);
  return node_.resolve(domain, caller, only_rule);
}

void NodeService::give_addresses_to_networks(std::string_view domain, std::span<Entry> caller,
                                             std::string_view only_rule) {
  addresses_.clear();
  for (Entry& entry : caller) {
    const auto network = Network::parse(entry.value);
    if (!network) continue;

    const Entry given = entry;
    Entry best = given;
    std::size_t limits_most = network_limits_of(domain, caller, only_rule, given.value);
    for (std::string& address : addresses_in(*network, entry.key, *node_.rules())) {
      entry.counted_as = given.value;
      entry.value = addresses_.emplace_back(std::move(address));
      const std::size_t limits_count = network_limits_of(domain, caller, only_rule, given.value);
      if (limits_count > limits_most) best = entry;
      limits_most = std::max(limits_most, limits_count);
    }
    entry = best;
  }
}

std::size_t NodeService::network_limits_of(std::string_view domain, std::span<const Entry> caller,
                                           std::string_view only_rule, std::string_view network) {
  const auto rules = node_.rules();
  return count_about(node_, domain, caller, only_rule, [&](const Request& about) {
    return std::ranges::count_if(node_.limits(about), [&](const LimitView& view) {
      return view.is_by_network && view.kind != LimitKind::unlimited && is_meant(view.rule, only_rule) &&
             !has_several_callers(network, *rules, view.rule);
    });
  });
}

std::size_t NodeService::traces_of(std::string_view domain, std::span<const Entry> caller,
                                   std::string_view only_rule) {
  const auto is_counter = [&](const CounterView& view) { return is_meant(view.rule, only_rule); };
  const auto is_ban = [&](const LimitView& view) {
    return is_meant(view.rule, only_rule) && view.banned_for_ms > 0;
  };
  return count_about(node_, domain, caller, only_rule, [&](const Request& about) {
    return std::ranges::count_if(node_.counters(about), is_counter) +
           std::ranges::count_if(node_.limits(about), is_ban);
  });
}

void NodeService::respell(std::span<Entry> entries) {
  gets_client_ip_ = gets_client_ip_ || find_entry({.entries = entries}, "client_ip") != nullptr;
  spelling_.apply(entries);
}

bool NodeService::carries_api_keys(std::string_view key) const {
  // The engine hides such a value once a gateway of any node has marked a value of this key as secret.
  constexpr std::string_view any_api_key = "an-api-key-0123456789abcdef";
  const SecretKeys& secrets = spelling_.secrets();
  return secrets.has_partly(key) || (!secrets.has(key) && node_.hides({}, key, any_api_key));
}

bool NodeService::is_rule_key(std::string_view key) {
  if (const auto rules = node_.rules(); rules != rule_keys_source_.lock()) {
    rule_keys_source_ = rules;
    rule_keys_.clear();
    for (const Rule& rule : rules->rules)
      if (!rule.is_sent) for_each_used_key(rule, [&](std::string_view each) { rule_keys_.emplace(each); });
  }
  return rule_keys_.contains(key);
}

void NodeService::watch_waits(const GatewayWaits& waits) {
  constexpr std::uint64_t busy_node_ms = 500;  // a flood can queue checks for this long
  Monitor& health = node_.health();
  health.observe(Incident::checks_by_grpc, waits.checks);
  health.observe(Incident::checks_cancelled, waits.cancelled);
  if (std::exchange(watched_checks_count_, waits.checks) == waits.checks || waits.timeout_ms == 0) return;
  const bool has_strict = std::ranges::count(node_.rules()->rules, Admission::strict, &Rule::admission) > 0;
  const auto strict_wait_ms = static_cast<std::uint64_t>(has_strict ? strict_wait_.count() : 0);
  if (waits.timeout_ms >= busy_node_ms && waits.timeout_ms > strict_wait_ms) return;
  health.facts().short_timeout = {.found_ms = waits.timeout_ms, .strict_wait_ms = strict_wait_ms};
  health.report(Incident::gateway_timeout, 1, {});
}

void NodeService::watch() {
  constexpr std::array<std::string_view, 7> size_errors{
      "body_too_large",   "buffers_full",      "frame_too_large", "headers_too_large",
      "headers_too_many", "message_too_large", "target_too_long"};
  // Not `malformed_request`: any client can cause it with an odd byte, and its request is then refused.
  constexpr std::array<std::string_view, 6> check_errors{"coding_unsupported", "message_compressed",
                                                         "message_malformed",  "messages_miscounted",
                                                         "method_unsupported", "stream_malformed"};
  std::uint64_t refused = 0;
  std::uint64_t accept_failed = 0;
  std::uint64_t too_large = 0;
  std::uint64_t failed = 0;
  Monitor& health = node_.health();
  for (const FrontEndStatus& front_end : views_.front_ends()) {
    refused += front_end.connections_refused;
    failed += front_end.bad_queries;
    for (const auto& [reason, count] : front_end.errors) {
      if (reason == "accept_failed") accept_failed += count;
      if (front_end.name == "admin") continue;
      if (std::ranges::find(size_errors, reason) != size_errors.end()) too_large += count;
      if (std::ranges::find(check_errors, reason) != check_errors.end()) failed += count;
    }
    if (front_end.name == "grpc") watch_waits(front_end.waits);
    if (front_end.name != "http") continue;
    health.observe(Incident::forwarded_ignored, front_end.forwarded_ignored);
    health.observe(Incident::forwarded_short, front_end.forwarded_short);
    health.observe(Incident::forwarded_direct, front_end.forwarded_direct);
    health.observe(Incident::forwarded_whole, front_end.forwarded_whole);
    health.facts().absent_sources = front_end.absent_sources;
  }
  for (const RequestCount& each : views_.requests())
    if (each.code == "INVALID_ARGUMENT") failed += each.count;
  health.observe(Incident::connections_refused, refused);
  health.observe(Incident::requests_too_large, too_large);
  health.observe(Incident::checks_failed, failed);
  health.observe(Incident::accept_failed, accept_failed);
  audit_.on_second();
}

tl::expected<OverrideView, std::string> NodeService::set_override(const admin::OverrideChange& change) {
  auto view = node_.set_override(change.what, change.end(Loop::wall()), change.set_by);
  if (!view) return view;
  const auto rules = node_.rules();
  const std::vector<OverrideView> live = overrides_related_to(view->what);
  const std::string said_otherwise = admin::OverrideReach(*rules, live).contradiction(view->what);
  if (!said_otherwise.empty())
    node_.health().report(
        Incident::override_weak, 1,
        fmt::format("{}: {}", describe(node_.health().logged_callers().form_of(view->what)), said_otherwise));
  return view;
}

}  // namespace starling
