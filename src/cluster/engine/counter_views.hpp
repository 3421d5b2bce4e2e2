/// Lists the parts of an account for operators.
#pragma once

#include <optional>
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

/// Of a judged limit, without `expires_at`. `amount`: as `TopBoard::limit_of` gives it.
LimitView limit_view(const AppliedLimit& limit, std::optional<Hits> amount, const CounterSources& from);

}  // namespace starling
