#include "top/top_scans.hpp"

#include <algorithm>

namespace starling {
namespace {

/// A page asks two queries in a row. With this advance on the budget, both read a small table at once.
constexpr Duration budget_advance = std::chrono::milliseconds(250);
/// A longer slice was interrupted, as on a paused machine. Watchers must not wait 20 times that long.
constexpr Duration charged_per_slice_max = std::chrono::milliseconds(50);
/// A slice also wakes the loop and finds the caches cold, which its own clock does not see.
constexpr Duration wake_up_cost = std::chrono::microseconds(100);
/// Each answer reads its candidates again, in one piece. These are read beyond the rows that it shows,
/// because they may have moved up since the scan.
constexpr std::size_t spare_candidates = 200;

}  // namespace

std::vector<CounterId> TopScans::candidates(const TopQuery& query, Instant now, TopView& view) {
  Kept& kept = scan_for(query, now);

  if (may_read_at_once(query, now)) {
    kept.pace = query.is_refresh ? Pace::full_on_budget : Pace::full;
    kept.scan.begin(now);
    Slice whole = Slice::endless(clock_);
    read(kept, whole, now);
  } else {
    view.lags = true;
    view.complete = now < kept.fresh_until;
    if (!view.complete) begin_if_needed(kept, query, now);
  }
  schedule();

  view.scanned = kept.scan.scanned();
  if (kept.scan.finished()) view.age = now - kept.scan.result_began_at();
  const bool needs_all = !view.lags || query.by == TopQuery::By::ban;
  return kept.scan.candidates(query, needs_all ? top_rows_max : query.rows_max + spare_candidates);
}

void TopScans::read_slice(Instant now) {
  for (std::size_t i = 0; i < scans_.size(); ++i) {
    const std::size_t index = (turn_ + i) % scans_.size();
    if (due_at(scans_[index]) > now) continue;
    turn_ = index + 1;
    Slice slice(clock_);
    read(scans_[index], slice, now);
    pause_ends_ = now + slice.took() + Slice::pause;
    break;
  }
  schedule();
}

void TopScans::forget_unused(Instant now) {
  std::erase_if(scans_, [&](const Kept& kept) { return now - kept.asked_at > scan_kept_for; });
  schedule();
}

TopScans::Kept& TopScans::scan_for(const TopQuery& query, Instant now) {
  const auto found = std::ranges::find_if(scans_, [&](const Kept& kept) { return kept.scan.serves(query); });
  if (found != scans_.end()) {
    found->asked_at = now;
    return *found;
  }

  if (scans_.size() == scans_max) scans_.erase(std::ranges::min_element(scans_, {}, &Kept::asked_at));
  return scans_.emplace_back(
      Kept{.scan = TopScan(query.by, query.rule, query.one_per_rule), .asked_at = now});
}

bool TopScans::may_read_at_once(const TopQuery& query, Instant now) const {
  const bool is_small = counters_.rows_count() <= small_table_rows_max;
  const bool is_over_budget = query.is_refresh && budget_repaid_at_ > now + budget_advance;
  return is_small && !is_over_budget;
}

void TopScans::begin_if_needed(Kept& kept, const TopQuery& query, Instant now) {
  // A slow scan may have read its first rows long ago, so it begins anew for a query that must not wait.
  const bool is_too_slow = kept.pace == Pace::slow && !query.is_refresh;
  if (kept.scan.running() && !is_too_slow) return;

  if (!query.is_refresh)
    kept.pace = Pace::full;
  else
    kept.pace = kept.scan.finished() ? Pace::slow : Pace::full_on_budget;
  kept.scan.begin(now);
}

void TopScans::read(Kept& kept, Slice& slice, Instant now) {
  kept.scan.read_slice(counters_, reader_, slice);

  if (kept.pace != Pace::full) {
    const Duration charged = std::min(slice.took(), charged_per_slice_max) + wake_up_cost;
    budget_repaid_at_ = std::max(budget_repaid_at_, now) + watching_parts * charged;
  }

  if (kept.scan.running()) return;
  kept.fresh_until = (kept.pace == Pace::slow ? kept.scan.result_began_at() : now) + result_age_max;
}

Instant TopScans::due_at(const Kept& kept) const {
  if (!kept.scan.running()) return never;
  return kept.pace == Pace::slow ? std::max(pause_ends_, budget_repaid_at_) : pause_ends_;
}

void TopScans::schedule() {
  next_slice_ = never;
  for (const Kept& kept : scans_) next_slice_ = std::min(next_slice_, due_at(kept));
}

}  // namespace starling
