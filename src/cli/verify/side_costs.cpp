#include "cli/verify/side_costs.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "cli/verify/caller_block.hpp"

namespace starling::cli {

bool for_each_summed_window(const SideCosts::Ask& ask, const std::function<void(const Json&)>& visit) {
  for (std::int64_t from = 0, last = -1; from > last;) {
    const auto page = ask(fmt::format("/v1/sums?from={}", from));
    if (!page) return false;
    for (const Json& window : member_of(*page, "windows")) visit(window);
    last = std::exchange(from, number_of(*page, "next"));
  }
  return true;
}

void SideCosts::begin(std::set<std::string> own_rules) {
  own_rules_ = std::move(own_rules);
  after(0);
  for (auto& [name, group] : groups_) group.is_busy = false;
  busy_rules_.clear();
}

void SideCosts::look_if_due() {
  if (std::chrono::steady_clock::now() >= next_look_) look();
}

void SideCosts::look() {
  std::map<Name, Group> found;
  const auto add = [&](const Json& window) {
    for (const Json& each : member_of(window, "groups")) {
      Group& group = found[{text_of(window, "rule", "(limit in the request)"), number_of(window, "kind"),
                            number_of(window, "window_s"), number_of(each, "group")}];
      group.hits[number_of(window, "window_id")] += number_of(each, "hits");
      group.limit = number_of(window, "limit");
      group.most_used = std::max(group.most_used, number_of(each, "most_used"));
    }
  };
  if (error_.empty() && !for_each_summed_window(ask_, add))
    error_ = "The node does not tell what a blocked request costs other callers; it may need an upgrade";

  for (const auto& [name, now] : found) {
    if (std::get<2>(name) == CallerBlock::window_s) continue;
    Group& group = groups_[name];
    for (const auto& [window, hits] : now.hits) group.hits[window] = std::max(group.hits[window], hits);
    std::tie(group.limit, group.most_used) = std::pair(now.limit, now.most_used);
  }
  next_look_ = std::chrono::steady_clock::now() + std::chrono::milliseconds(500);
}

void SideCosts::after(std::int64_t requests_count) {
  look();
  batches_count_ += requests_count > 0 ? 1 : 0;
  for (auto& [name, group] : groups_) {
    std::int64_t hits = 0;
    for (const auto& [window, each] : group.hits) hits += each;
    const std::int64_t growth = hits - std::exchange(group.hits_before, hits);
    const bool is_first = requests_count > 0 && batches_count_ == 1;
    group.is_busy = group.is_busy || (!is_first && growth != group.cost * requests_count);
    if (group.is_busy) busy_rules_.insert(std::get<0>(name));
    // The last batch is the largest, so other traffic weighs least in it. Of single requests, the cheapest
    // tells most.
    if (requests_count > 1 || is_first) group.cost = growth / requests_count;
    if (requests_count == 1) group.cost = std::min(group.cost, growth);
  }
}

SideCosts::Room SideCosts::room(For purpose) const {
  if (!error_.empty()) return {0, error_};
  Room least;
  for (const auto& [name, group] : groups_) {
    const std::string& rule = std::get<0>(name);
    const bool is_busy = busy_rules_.contains(rule);
    const bool is_lenient = is_busy && purpose == For::few;
    // The test caller has no count under its own rules while it is blocked, so that traffic is of others.
    if (group.cost == 0 || (own_rules_.contains(rule) && (is_lenient || group.is_busy))) continue;
    const std::int64_t cost = is_lenient ? 1 : group.cost;
    // In a busy group, some caller is mostly at its limit. A few more requests take nothing from it.
    const std::int64_t used = is_lenient && group.most_used >= group.limit ? 0 : group.most_used;
    const std::int64_t count = std::max<std::int64_t>(group.limit - used, 0) / 2 / cost;
    if (count >= least.requests_count) continue;
    // A single request may have coincided with another caller's.
    least =
        is_busy || batches_count_ == 1
            ? Room{count, fmt::format("Rule {} may count blocked requests; other traffic hides that", rule),
                   true}
            : Room{count, fmt::format("Rule {} counts {} for each blocked request", rule, cost)};
  }
  return least;
}

}  // namespace starling::cli
