#include "top/top_scan.hpp"

#include <algorithm>
#include <utility>

namespace starling {

TopScan::TopScan(TopQuery::By by, std::string rule, bool one_per_rule)
    : by_(by),
      rule_(std::move(rule)),
      one_per_rule_(one_per_rule || by == TopQuery::By::usage),
      needs_names_(by == TopQuery::By::usage || !rule_.empty() || one_per_rule),
      ranked_{.count_max = top_rows_max, .heap = {}},
      unnamed_{.count_max = unnamed_max, .heap = {}} {}

void TopScan::Best::offer(double score, const CounterId& counter) {
  const auto hotter = Candidate::is_hotter;
  const Candidate offered{score, counter};
  if (heap.size() == count_max) {
    if (!hotter(offered, heap.front())) return;
    std::pop_heap(heap.begin(), heap.end(), hotter);
    heap.back() = offered;
  } else {
    heap.push_back(offered);
  }
  std::push_heap(heap.begin(), heap.end(), hotter);
}

void TopScan::begin(Instant now) {
  running_ = true;
  began_at_ = now;
  next_row_ = 0;
  seen_ = 0;
  ranked_.heap.clear();
  unnamed_.heap.clear();
  doubtful_.heap.clear();
  best_of_rules_.clear();
}

void TopScan::offer_for_rule(std::string_view rule, double score, const CounterId& counter) {
  const auto found = best_of_rules_.find(rule);
  if (found != best_of_rules_.end()) {
    if (score > found->second.score) found->second = {score, counter};
  } else if (best_of_rules_.size() < top_rows_max) {
    best_of_rules_.emplace(rule, Candidate{score, counter});
  }
}

void TopScan::look_at(const CounterReader::Reading& reading) {
  const CounterId& id = reading.account.counter;
  if (reading.doubt > 0) return doubtful_.offer(reading.doubt, id);
  // Calls at the same time are not hits.
  if (reading.used == 0 || (by_ == TopQuery::By::hits && reading.account.kind == LimitKind::at_once)) return;
  const auto hits = static_cast<double>(reading.used);
  if (!needs_names_ || by_ == TopQuery::By::ban) return ranked_.offer(hits, id);
  const auto& name = reading.name;
  if (!name) return unnamed_.offer(hits, id);
  if (!rule_.empty() && name->rule != rule_) return;
  const double score = by_ == TopQuery::By::usage ? reading.usage_rank() : hits;
  if (one_per_rule_) offer_for_rule(name->rule, score, id);
  ranked_.offer(score, id);
}

void TopScan::read_slice(const CounterTable& counters, const CounterReader& reader, Slice& slice) {
  const auto visit = [&](const CounterId& id, Hits) {
    ++seen_;
    if (!reader.may_be_of(id, rule_)) return;
    if (const auto reading = by_ == TopQuery::By::ban ? reader.read_ban(id) : reader.read(id, needs_names_))
      look_at(*reading);
  };
  const auto prefetch = [&](const CounterId& id, Hits) { reader.prefetch(id); };

  for (; next_row_ < counters.rows_count(); next_row_ += Slice::rows_per_step) {
    if (slice.is_over()) return;
    if (by_ != TopQuery::By::ban) counters.for_each_counter(next_row_, Slice::rows_per_step, prefetch);
    counters.for_each_counter(next_row_, Slice::rows_per_step, visit);
    slice.count(Slice::rows_per_step);
  }
  finish();
}

void TopScan::finish() {
  running_ = false;
  finished_ = true;
  result_began_at_ = began_at_;
  scanned_ = seen_;

  found_ = {};
  std::sort_heap(ranked_.heap.begin(), ranked_.heap.end(), Candidate::is_hotter);
  for (const Candidate& candidate : ranked_.heap) found_.ranked.push_back(candidate.counter);
  for (const auto& [rule, candidate] : best_of_rules_) found_.best_of_rules.push_back(candidate.counter);
  for (const Best* best : {&unnamed_, &doubtful_})
    for (const Candidate& candidate : best->heap) found_.unranked.push_back(candidate.counter);
}

std::vector<CounterId> TopScan::candidates(const TopQuery& query, std::size_t ranked_max) const {
  std::vector<CounterId> all = query.one_per_rule ? found_.best_of_rules : found_.ranked;
  if (!query.one_per_rule && all.size() > ranked_max) all.resize(ranked_max);
  all.insert(all.end(), found_.unranked.begin(), found_.unranked.end());
  return all;
}

}  // namespace starling
