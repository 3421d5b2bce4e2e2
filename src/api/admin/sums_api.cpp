#include "admin/sums_api.hpp"

#include <fmt/format.h>

#include <charconv>
#include <iterator>

#include "admin/admin_json.hpp"
#include "base/json_text.hpp"

namespace starling::admin {

void answer_sums(AdminService& service, std::string_view query, http::Response& response) {
  constexpr std::string_view name = "from=";
  std::uint64_t from = 0;
  if (query.starts_with(name)) std::from_chars(query.data() + name.size(), query.data() + query.size(), from);
  if (!query.empty() && query != std::string(name) + std::to_string(from)) {
    response.set_message(400, "query: expected only `from`, with the `next` of the previous answer");
    return;
  }
  const RuleSums sums = service.sums(from);
  // As text, because a tree of thousands of groups would hold up checks.
  set_document(response, {{"next", sums.next}});
  std::string& body = response.body();
  body.pop_back();  // the closing brace
  body += R"(,"windows":[)";
  const auto comma = [&] { return body.back() == '[' ? "" : ","; };
  for (const RuleSums::OfWindow& window : sums.windows) {
    body.append(comma()).append(R"({"rule":)");
    append_json_string(body, window.rule);
    fmt::format_to(std::back_inserter(body),
                   R"(,"limit":{},"kind":{},"window_s":{},"window_id":{},"sent":{},"groups":[)", window.limit,
                   window.kind, window.window_s, window.window_id, window.is_sent);
    for (const auto& [number, group] : window.groups)
      fmt::format_to(std::back_inserter(body), R"({}{{"group":{},"hits":{},"most_used":{}}})", comma(),
                     number, group.hits, group.most_used);
    body += "]}";
  }
  body += "]}";
}

}  // namespace starling::admin
