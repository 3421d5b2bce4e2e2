/// `GET /v1/suggest?rule=NAME&per=1m&limit=50,100`: what the callers of a rule use, and what other limits
/// would have denied.
#pragma once

#include <string_view>

#include "admin/admin_service.hpp"
#include "http/query.hpp"
#include "http/response.hpp"

namespace starling::admin {

void answer_suggest(AdminService& service, std::string_view raw_query, http::QueryScratch& scratch,
                    http::Response& response);

}  // namespace starling::admin
