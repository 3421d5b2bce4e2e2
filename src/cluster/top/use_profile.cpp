#include "top/use_profile.hpp"

#include <algorithm>
#include <array>
#include <map>
#include <set>

namespace starling {
namespace {

/// Round numbers, in tenths of a power of ten.
constexpr std::array<Hits, 7> fine_steps{10, 15, 20, 30, 40, 50, 70};
constexpr std::array<Hits, 3> coarse_steps{10, 20, 50};
constexpr std::size_t bars_max = 12;

Hits bin_of(Hits used) {
  if (used <= 1000) return used;
  Hits step = 100;
  while (used / step >= 100) step *= 10;
  return (used + step - 1) / step * step;
}

/// The round numbers around `amount`, which is below 10^17.
Suggestion::Bar bar_of(Hits amount, std::span<const Hits> steps) {
  Hits from = 1;
  for (Hits power = 1;; power *= 10) {
    for (const Hits step : steps) {
      const Hits to = step * power / 10;
      if (amount <= to) return {.from = from, .to = to};
      from = to + 1;
    }
  }
}

}  // namespace

void UseProfile::add(const Sample& sample, std::size_t capacity) {
  Bin& bin = bins_[bin_of(sample.used)];
  ++bin.count;
  bin.sum = saturating_add(bin.sum, sample.used);
  peaks_.add(sample.caller, sample.used, capacity);
  if (!is_large(sample.used)) return;
  const auto known = std::ranges::find(largest_, sample.caller, &Sample::caller);
  if (known == largest_.end())
    largest_.push_back(sample);
  else if (sample.used > known->used)
    *known = sample;
  std::sort(largest_.begin(), largest_.end(),
            [](const Sample& a, const Sample& b) { return a.used > b.used; });
  largest_.resize(std::min(largest_.size(), largest_count));
}

Hits UseProfile::denied_by(Hits limit) const {
  Hits denied = 0;
  for (const auto& [amount, bin] : bins_)
    if (bin.sum / bin.count >= limit) denied = saturating_add(denied, bin.sum - bin.count * limit);
  return denied;
}

std::vector<Suggestion::Bar> UseProfile::bars(std::span<const Hits> steps, Hits limit) const {
  const auto bar_at = [&](Hits amount) {
    Suggestion::Bar bar = bar_of(amount, steps);
    if (amount <= limit)
      bar.to = std::min(bar.to, limit);
    else
      bar.from = std::max(bar.from, limit + 1);
    return bar;
  };
  std::map<Hits, std::uint64_t> counts;
  for (const auto& [amount, bin] : bins_) counts[bar_at(bin.sum / bin.count).to] += bin.count;
  std::vector<Suggestion::Bar> all;
  for (Hits next = counts.begin()->first; next <= counts.rbegin()->first; next = all.back().to + 1) {
    all.push_back(bar_at(next));
    all.back().count = counts[all.back().to];
  }
  return all;
}

void UseProfile::describe(std::span<const Hits> candidates, Suggestion& out) const {
  if (bins_.empty()) return;
  const std::map<Hits, Bin> sorted(bins_.begin(), bins_.end());
  for (const auto& [amount, bin] : sorted) out.samples += bin.count;
  out.total = denied_by(0);
  out.callers = std::min(peaks_.callers_above(0), out.samples);
  out.most = largest_.front().used;
  const auto per_mille = [&](std::uint64_t part) {
    std::uint64_t count = 0;
    for (const auto& [amount, bin] : sorted) {
      count += bin.count;
      if (count * 1000 >= out.samples * part) return std::min(amount, out.most);
    }
    return out.most;
  };
  out.median = per_mille(500);
  out.p99 = per_mille(990);
  out.p999 = per_mille(999);
  out.histogram = bars(fine_steps, out.limit);
  if (out.histogram.size() > bars_max) out.histogram = bars(coarse_steps, out.limit);
  if (out.histogram.size() > bars_max) out.histogram = bars(std::span(coarse_steps).first(1), out.limit);
  std::set<Hits> limits(candidates.begin(), candidates.end());
  if (limits.empty())
    limits = {out.limit, bar_of(out.p99, fine_steps).to, bar_of(out.p999, fine_steps).to,
              bar_of(out.most, fine_steps).to};
  for (const Hits limit : limits)
    out.candidates.push_back({.limit = limit,
                              .callers = std::min(peaks_.callers_above(limit), out.callers),
                              .denied = denied_by(limit)});
  for (const Sample& each : largest_)
    out.largest.push_back({.key = each.key, .used = each.used, .counted_by = each.counted_by});
}

}  // namespace starling
