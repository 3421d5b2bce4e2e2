/// Parses the query of `/v1/top` and builds its document.
///
/// The query is `?rule=R&by=hits|denied|usage&n=20`. Any other parameter is an error, because a misspelt one
/// would silently give another result. The structure of the document is a contract, like in `admin_json.hpp`.
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "admin/admin_json.hpp"
#include "http/query.hpp"
#include "top/top_view.hpp"

namespace starling::admin {

/// The value of the parameter `watch`.
std::expected<bool, std::string> parse_watch(std::string_view value);
/// `raw` is the text after the '?'. Errors are for the client: what was expected and what was found.
std::expected<TopQuery, std::string> parse_top_query(std::string_view raw, http::QueryScratch& scratch);

/// For a counter whose name is unknown, rule, principal, limit and usage are null. Each share has the name of
/// its node if this is a known peer or the node itself; otherwise only the origin.
Json top_document(const NodeStatus& status, const TopQuery& query, const TopView& view);

}  // namespace starling::admin
