#include "app/node_service.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <string_view>

#include "admin/override_reach.hpp"
#include "health/override_texts.hpp"
#include "metrics/page.hpp"

namespace starling {

std::string NodeService::metrics() {
  return metrics::page({.node = node_.counts(),
                        .front_ends = views_.front_ends(),
                        .requests = views_.requests(),
                        .loop_busy = loop_meter_.busy(),
                        .process = metrics::process_usage()});
}

void NodeService::watch() {
  constexpr std::array<std::string_view, 7> size_errors{
      "body_too_large",   "buffers_full",      "frame_too_large", "headers_too_large",
      "headers_too_many", "message_too_large", "target_too_long"};
  std::uint64_t refused = 0;
  std::uint64_t accept_failed = 0;
  std::uint64_t forwarded_ignored = 0;
  std::uint64_t too_large = 0;
  for (const FrontEndStatus& front_end : views_.front_ends()) {
    refused += front_end.connections_refused;
    forwarded_ignored += front_end.forwarded_ignored;
    for (const auto& [reason, count] : front_end.errors) {
      if (reason == "accept_failed") accept_failed += count;
      const bool is_size = std::ranges::find(size_errors, reason) != size_errors.end();
      if (is_size && front_end.name != "admin") too_large += count;
    }
  }
  node_.health().observe(Incident::connections_refused, refused);
  node_.health().observe(Incident::requests_too_large, too_large);
  node_.health().observe(Incident::accept_failed, accept_failed);
  node_.health().observe(Incident::forwarded_ignored, forwarded_ignored);
}

tl::expected<OverrideView, std::string> NodeService::set_override(const admin::OverrideChange& change) {
  auto view = node_.set_override(change.what, change.expires_in, change.set_by);
  if (!view || !admin::OverrideReach::depends_on_others(view->what)) return view;
  const auto rules = node_.rules();
  const std::vector<OverrideView> live = node_.runtime_overrides();
  const std::string said_otherwise = admin::OverrideReach(*rules, live).contradiction(view->what);
  if (!said_otherwise.empty())
    node_.health().report(Incident::override_weak, 1,
                          fmt::format("{}: {}", describe(view->what), said_otherwise));
  return view;
}

}  // namespace starling
