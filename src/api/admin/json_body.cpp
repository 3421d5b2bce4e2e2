#include "admin/json_body.hpp"

#include <fmt/format.h>

#include <set>
#include <vector>

#include "base/shown_text.hpp"

namespace starling::admin {

std::string found(const JsonBody& value) {
  if (value.is_string()) return in_quotes(value.get_ref<const std::string&>());
  if (value.is_object()) return "an object";
  if (value.is_array()) return "an array";
  return shown(value.dump());
}

tl::expected<JsonBody, std::string> parse_object(std::string_view body) {
  if (body.empty()) return tl::unexpected<std::string>("expected a JSON object as the body, found no body");
  std::vector<std::set<std::string>> open;  // the keys of each open object
  std::string duplicate;
  const auto on_event = [&](int, JsonBody::parse_event_t event, const JsonBody& parsed) {
    if (event == JsonBody::parse_event_t::object_start) open.emplace_back();
    if (event == JsonBody::parse_event_t::object_end) open.pop_back();
    if (event != JsonBody::parse_event_t::key) return true;
    const auto& key = parsed.get_ref<const std::string&>();
    if (!open.back().insert(key).second && duplicate.empty()) duplicate = in_quotes(key);
    return true;
  };
  JsonBody document;
  try {
    document = JsonBody::parse(body, on_event);
  } catch (const JsonBody::exception& wrong) {
    const auto* where = dynamic_cast<const JsonBody::parse_error*>(&wrong);
    return tl::unexpected(fmt::format("expected a JSON object as the body, found invalid JSON at byte {}",
                                      where != nullptr ? where->byte : 0));
  }
  if (!document.is_object())
    return tl::unexpected(fmt::format("expected a JSON object as the body, found {}", found(document)));
  if (!duplicate.empty())
    return tl::unexpected(fmt::format("duplicate key {}; remove one of the two", duplicate));
  return document;
}

}  // namespace starling::admin
