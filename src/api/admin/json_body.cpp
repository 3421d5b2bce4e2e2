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

namespace {

/// `text` is valid JSON.
std::size_t written_members_count(std::string_view text) {
  std::size_t count = 0;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text[at] == ':') ++count;
    if (text[at] == '"')
      for (++at; at < text.size() && text[at] != '"';) at += text[at] == '\\' ? 2U : 1U;
  }
  return count;
}

std::size_t members_count(const JsonBody& value, int depth_left) {
  if (!value.is_structured() || depth_left == 0) return 0;
  std::size_t count = value.is_object() ? value.size() : 0;
  for (const JsonBody& item : value) count += members_count(item, depth_left - 1);
  return count;
}

/// In quotes; empty if there is none.
std::string first_duplicate_key(std::string_view body) {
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
  std::ignore = JsonBody::parse(body, on_event);
  return duplicate;
}

}  // namespace

std::expected<JsonBody, std::string> parse_json(std::string_view body) {
  JsonBody document;
  try {
    document = JsonBody::parse(body);
  } catch (const JsonBody::exception& wrong) {
    const auto* where = dynamic_cast<const JsonBody::parse_error*>(&wrong);
    return std::unexpected(fmt::format("expected a JSON object as the body, found invalid JSON at byte {}",
                                       where != nullptr ? where->byte : 0));
  }
  // The search takes longer than parsing, so it is only made if members are missing.
  if (members_count(document, 8) != written_members_count(body))
    if (const std::string duplicate = first_duplicate_key(body); !duplicate.empty())
      return std::unexpected(fmt::format("duplicate key {}; remove one of the two", duplicate));
  return document;
}

bool is_valid_json(std::string_view text) {
  return JsonBody::accept(text);
}

std::expected<JsonBody, std::string> parse_object(std::string_view body) {
  if (body.empty()) return std::unexpected<std::string>("expected a JSON object as the body, found no body");
  auto document = parse_json(body);
  if (document && !document->is_object())
    return std::unexpected(fmt::format("expected a JSON object as the body, found {}", found(*document)));
  return document;
}

}  // namespace starling::admin
