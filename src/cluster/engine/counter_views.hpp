/// Lists the parts of an account for operators.
#pragma once

#include <vector>

#include "engine/view.hpp"
#include "gossip/gossip.hpp"
#include "usage/usage.hpp"

namespace starling {

struct CounterSources {
  const Usage& usage;
  const ClusterState& around;
  const CounterTable& counters;
  const Gossip& gossip;
};

/// Appends the current and the previous window, if anything counts in them.
void add_counter_views(const LimitStatus& status, std::optional<Hits> limit, const Account& account,
                       const CounterSources& from, std::vector<CounterView>& views);

}  // namespace starling
