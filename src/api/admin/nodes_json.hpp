/// Builds `/v1/nodes`: all nodes of the cluster, this one first, with what each says about itself.
#pragma once

#include <cstddef>

#include "admin/admin_json.hpp"
#include "health/status.hpp"

namespace starling::admin {

inline constexpr std::size_t nodes_shown_max = 300;  ///< `more` counts the rest

/// What is not known of a node is null. `asking` is the number of nodes whose answer may still come.
Json nodes_document(const NodeStatus& status);

}  // namespace starling::admin
