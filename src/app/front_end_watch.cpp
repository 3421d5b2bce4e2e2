#include "app/front_end_watch.hpp"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

namespace starling {

void FrontEndWatch::look(std::span<const FrontEndStatus> front_ends, std::span<const RequestCount> requests) {
  for (const FrontEndStatus& front_end : front_ends) {
    if (front_end.name == "grpc") watch_waits(front_end.waits);
    if (front_end.name == "http") watch_attributes(front_end);
  }
  watch_errors(front_ends, requests);
}

void FrontEndWatch::watch_errors(std::span<const FrontEndStatus> front_ends,
                                 std::span<const RequestCount> requests) {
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
  for (const FrontEndStatus& front_end : front_ends) {
    refused += front_end.connections_refused;
    failed += front_end.bad_queries;
    for (const auto& [reason, count] : front_end.errors) {
      if (reason == "accept_failed") accept_failed += count;
      if (front_end.name == "admin") continue;
      if (std::ranges::find(size_errors, reason) != size_errors.end()) too_large += count;
      if (std::ranges::find(check_errors, reason) != check_errors.end()) failed += count;
    }
  }
  for (const RequestCount& each : requests)
    if (each.code == "INVALID_ARGUMENT") failed += each.count;

  Monitor& health = node_.health();
  health.observe(Incident::connections_refused, refused);
  health.observe(Incident::requests_too_large, too_large);
  health.observe(Incident::checks_failed, failed);
  health.observe(Incident::accept_failed, accept_failed);
}

void FrontEndWatch::watch_attributes(const FrontEndStatus& http) {
  Monitor& health = node_.health();
  health.observe(Incident::forwarded_ignored, http.forwarded_ignored);
  health.observe(Incident::forwarded_short, http.forwarded_short);
  health.observe(Incident::forwarded_direct, http.forwarded_direct);
  health.observe(Incident::forwarded_whole, http.forwarded_whole);
  health.facts().absent_sources = http.absent_sources;
}

void FrontEndWatch::watch_waits(const GatewayWaits& waits) {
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

}  // namespace starling
