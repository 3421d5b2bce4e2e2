// Counts that are set by hand. Counters only grow, so a lower count is a refund, and a higher one a charge.
#include "limiter/limiter.hpp"

namespace starling {

std::span<const Charge> Limiter::set_used(const Request& request, std::string_view rule, Hits used,
                                          const ClusterState& around, CounterTable& counters,
                                          std::vector<Corrected>& corrected) {
  look(request, around, counters);
  charges_count_ = 0;
  constexpr std::size_t charges_each = 5;
  for (std::size_t i = 0; i < limits_count_ && charges_count_ + charges_each <= charges_.size(); ++i) {
    const LimitStatus& status = limits_[i];
    if (status.unlimited || status.window_s == 0 || status.rule != rule) continue;
    const CounterId& id = ids_[i];
    const auto which = static_cast<std::uint8_t>(i);
    const auto counted = [&](const CounterId& of) {
      return saturating_sub(counters.value(of), refunds_.of(of, counters));
    };
    const Hits before = counted(id);
    const Hits remaining = saturating_sub(status.limit, used);
    if (ruled_by_[i]->algorithm == Algorithm::sliding_window && counted(id.previous()) > 0)
      book_refund(id.previous(), hits_max, remaining, which, around, counters);
    if (before > used) {
      book_refund(id, before - used, remaining, which, around, counters);
    } else if (before < used) {
      const auto added = counters.add_own(id, used - before, around.wall);
      if (added)
        charges_[charges_count_++] = Charge{
            .counter = *added, .limit = saturating_add(counters.value(*added), remaining), .status = which};
    }
    corrected.push_back({.counter = id, .before = before, .after = counted(id), .reset_ms = status.reset_ms});
  }
  return {charges_.data(), charges_count_};
}

}  // namespace starling
