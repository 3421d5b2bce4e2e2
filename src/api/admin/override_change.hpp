/// Makes a runtime override of what a client has sent, by the rule that it names and the override that it
/// replaces.
///
/// The hard case is a billing day. A change that does not name one keeps that of the former override.
/// Otherwise an upgrade or a temporary raise would begin another period, with a count of zero.
#pragma once

#include <expected>
#include <string>

#include "admin/admin_service.hpp"

namespace starling::admin {

/// By window, former calendar and details. To read them takes longer than all else that a plan needs.
using ReadCalendars =
    std::map<std::tuple<std::uint32_t, CalendarId, OverrideChange::Details>, CalendarId, std::less<>>;

/// Completes `change.what`, and may add to its warning. Error: one line for the client.
/// Returns the preview of the change before it was completed, which has the subject and what is in force.
std::expected<OverrideView, std::string> complete_change(OverrideChange& change, const AdminService& service,
                                                         ReadCalendars& calendars);

}  // namespace starling::admin
