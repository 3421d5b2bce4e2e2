/// Advice about the keys that encrypt gossip: a key file with a mistake, a change of keys that is not
/// finished.
#pragma once

#include "health/advice/advice_list.hpp"
#include "health/status.hpp"

namespace starling {

void advise_on_keys(const NodeStatus& status, AdviceList& out);

}  // namespace starling
