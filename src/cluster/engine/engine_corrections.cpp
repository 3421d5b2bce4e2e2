// The part of Engine that sets counts by hand. The counts travel in counters (`usage/corrections.hpp`). Who
// has set them is told in the same way as runtime overrides, in a table of its own.
#include <algorithm>

#include "engine/engine.hpp"

namespace starling {

Result<std::size_t> Engine::correct(const Request& request, std::string_view rule, Hits used,
                                    std::string_view by, Instant now, WallTime wall, Effects& effects,
                                    std::optional<std::uint32_t> window_s) {
  wall_ = wall;
  make_room(now, wall);
  overrides_.apply_if_changed(now, wall);
  OverrideEntry entry{.what = {.kind = RuntimeOverride::Kind::limits, .rule = std::string(rule)},
                      .stamp = {},
                      .deleted = false,
                      .expires_at = wall,
                      .set_by = std::string(by),
                      .set_on = options_.node_name};
  for (const Descriptor& descriptor : request.descriptors)
    for (const Entry& each : descriptor.entries)
      entry.what.match.push_back(Matcher{.key = std::string(each.key),
                                         .text = secrets_.keys().hides(each)
                                                     ? Fingerprint::of_value(each).text()
                                                     : std::string(each.value)});
  std::sort(entry.what.match.begin(), entry.what.match.end(),
            [](const Matcher& a, const Matcher& b) { return a.key < b.key; });
  const CountedDecision found = limiter_.look(request, cluster_state(now, wall), counters_);
  std::vector<std::size_t> chosen;
  std::vector<Account> accounts;
  for (std::size_t i = 0; i < found.limits.size(); ++i) {
    const LimitStatus& status = found.limits[i];
    const std::uint32_t length_s = found.counters[i].window.length_s;
    if (!has_window(status.kind()) || status.rule != rule || length_s != window_s.value_or(length_s))
      continue;
    chosen.push_back(i);
    accounts.push_back(limiter_.account(i));
    entry.what.limits.push_back({.requests = used, .window_s = length_s});
    entry.expires_at = std::max(*entry.expires_at, WallTime{std::chrono::seconds(end_s_of(status))});
  }
  if (chosen.empty()) return 0;
  if (const OverrideFlaw flaw = flaw_of_subject(entry.what); flaw != OverrideFlaw::none)
    return fail(ErrorCode::bad_field, static_cast<std::uint32_t>(flaw));
  const Uncounted uncounted = limiter_.usage().correct(accounts, used, wall, counters_);
  for (const std::size_t i : chosen) top_.note(request, found, i);
  publish(limiter_.usage().charges().all(), now);
  if (uncounted != Uncounted::none) return fail(ErrorCode::table_full, static_cast<std::uint32_t>(uncounted));
  for (const Descriptor& descriptor : request.descriptors)
    secrets_.note(request.domain, descriptor, ms_since_epoch(*entry.expires_at) / 1000);
  overrides_.record_correction(std::move(entry), now, wall, effects);
  return chosen.size();
}

}  // namespace starling
