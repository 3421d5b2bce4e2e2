/// Answers `/v1/usage`: one page of what the callers of calendar limits have used.
///
/// The rows are written as text at once. A JSON tree of a page would take several times as long, and requests
/// wait meanwhile. A page that takes longer than one slice is finished in further slices, and sent then.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>

#include "admin/admin_service.hpp"
#include "http/query.hpp"
#include "http/response.hpp"
#include "top/usage_view.hpp"

namespace starling::admin {

/// Reads "80%" or "80". Reports can take a caller above 100 %.
std::optional<std::uint32_t> parse_usage_percent(std::string_view text);
inline constexpr std::string_view usage_percent_expected = "a whole percentage from 0 to 1000, such as 80";

/// `raw`: the query of the URL.
void answer_usage(AdminService& service, std::string_view raw, http::QueryScratch& scratch,
                  http::Response& response);

/// Error: one line for the client.
std::expected<UsageQuery, std::string> parse_usage_query(std::string_view raw, http::QueryScratch& scratch);
/// The value of `next`, and of `after` in the next query.
std::string usage_cursor_text(const UsageCursor& cursor);

}  // namespace starling::admin
