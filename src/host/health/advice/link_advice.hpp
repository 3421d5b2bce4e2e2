/// Advice about TLS and about rules by xDS.
#pragma once

#include "health/advice/advice_list.hpp"
#include "health/status.hpp"

namespace starling {

void advise_on_tls(const NodeStatus& status, AdviceList& out);
void advise_on_xds(const XdsStatus& xds, AdviceList& out);

}  // namespace starling
