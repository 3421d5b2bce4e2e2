/// Advice about live peers: clocks, lost packets, a closed sync port, versions.
#pragma once

#include "health/advice/advice_list.hpp"
#include "health/status.hpp"

namespace starling {

/// True if several questions in a row on the sync port got no answer.
bool is_sync_blocked(const PeerView& peer);

void advise_on_peers(const NodeStatus& status, AdviceList& out);

}  // namespace starling
