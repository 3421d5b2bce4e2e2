// The query of /v1/usage: whatever is accepted keeps to its bounds, and its cursor survives being written and
// read again.
#include "admin/usage_api.hpp"
#include "callers/name_book.hpp"
#include "target.hpp"

namespace starling::fuzz::usage_query_target {

int try_input(const std::uint8_t* data, std::size_t bytes_count) {
  static starling::http::QueryScratch scratch;
  const auto query = admin::parse_usage_query(fuzz::text_of(data, bytes_count), scratch);
  if (!query) {
    REQUIRE_THAT(!query.error().empty() && query.error().find('\n') == std::string::npos);
    return 0;
  }
  REQUIRE_THAT(query->rule.size() <= rule_text_bytes_max && query->per <= Period::year);
  if (!query->after) return 0;
  const auto again = admin::parse_usage_query("after=" + admin::usage_cursor_text(*query->after), scratch);
  REQUIRE_THAT(again && again->after == query->after);
  return 0;
}

const Target registered("usage_query", try_input);

}  // namespace starling::fuzz::usage_query_target
