/// Says why a bill may be incomplete, and what to do about it.
#pragma once

#include "admin/admin_json.hpp"
#include "health/status.hpp"
#include "top/usage_view.hpp"

namespace starling::admin {

/// The gaps of the page, and those that the node's files and neighbors show. Each has a `code` and a `text`.
Json usage_gaps_document(const UsagePage& page, const NodeStatus& status);

}  // namespace starling::admin
