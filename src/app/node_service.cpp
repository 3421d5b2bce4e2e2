#include "app/node_service.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <string_view>
#include <utility>

#include "admin/override_reach.hpp"
#include "health/logs/override_texts.hpp"
#include "metrics/page.hpp"
#include "rules/matching.hpp"

namespace starling {

std::string NodeService::metrics() {
  return metrics::page({.node = node_.counts(),
                        .front_ends = views_.front_ends(),
                        .requests = views_.requests(),
                        .loop_busy = loop_meter_.busy(),
                        .process = metrics::process_usage()});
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
