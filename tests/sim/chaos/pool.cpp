#include "chaos/pool.hpp"

#include <fmt/format.h>

#include "chaos/visitor_rules.hpp"
#include "counter/row_ids.hpp"

namespace starling::sim {

Pool::Pool(Random& random) {
  slots.name = "pool";
  slots.match = {Matcher{.key = std::string(caller.key), .kind = Matcher::Kind::any, .text = ""}};
  slots.at_once = 1 + random.below(6);
  slots.lease_s = pick(random, {2U, 5U, 8U, 20U});
  slots.queue_s = pick(random, {2U, 5U, 12U});
  slots.admission = Admission::strict;  // as a rules file has it beside `queue`
  if (random.chance(0.3)) slots.when_isolated = WhenIsolated::deny;

  // The longest one is a strict priority.
  const std::uint32_t head_start_s = pick(random, {1U, 3U, 60U});
  head_start = std::chrono::seconds(head_start_s);
  Override& users = slots.overrides.emplace_back();
  users.match = {Matcher{.key = std::string(with_head_start.key),
                         .kind = Matcher::Kind::equal,
                         .text = std::string(with_head_start.value)}};
  users.head_start_s = head_start_s;

  bills.name = "bills";
  bills.match = {Matcher{.key = std::string(account_key), .kind = Matcher::Kind::any, .text = ""}};
  bills.limits = {Limit{.requests = hits_per_request_max, .window_s = 86'400}};
  bills.unit = LimitUnit::tokens;
  bills.lease_s = slots.lease_s;
  bills.admission = Admission::optimistic;
}

Window Pool::window_at(WallTime wall) const {
  return call_window_at(wall, slots.lease_s);
}

std::string Pool::to_string() const {
  return fmt::format("{} at once, lease {} s, queue {} s, head start {}, when isolated {}", slots_count(),
                     slots.lease_s, slots.queue_s, text_of(head_start), name(slots.when_isolated));
}

std::string text_of(Duration time) {
  return fmt::format("{:.3f} s", std::chrono::duration<double>(time).count());
}

}  // namespace starling::sim
