/// Answers a request that has changed something, and tells the client how safe its change is.
///
/// The change is in force already, and on its way to the peers. Only the answer waits for the disk, so that a
/// change which a client has seen confirmed survives a crash of all nodes.
#pragma once

#include "admin/admin_json.hpp"
#include "admin/admin_service.hpp"
#include "http/response.hpp"

namespace starling::admin {

/// Adds to `document` the nodes that the change has not reached (`unreached`), and why it is not on the disk
/// (`unsaved`).
void answer_change(AdminService& service, Changed changed, Json document, http::Response& response);

}  // namespace starling::admin
