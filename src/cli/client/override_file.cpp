#include "cli/client/override_file.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "cli/client/asking.hpp"
#include "rules/duration_text.hpp"
#include "yaml/yaml_tree.hpp"

namespace starling::cli {
namespace {

/// Aliases can repeat a long text, so the result is cut when `bytes_left` reaches 0.
Json json_of_yaml(const YamlNode& node, std::size_t& bytes_left) {
  const std::string_view text = node.text();
  bytes_left -= std::min(bytes_left, text.size());
  if (bytes_left == 0 || node.is_nothing()) return nullptr;
  if (node.is_text()) {
    const bool is_number =
        text.size() < 19 && text.find_first_not_of("0123456789") == std::string::npos && Json::accept(text);
    return !node.is_quoted() && (is_number || text == "true" || text == "false") ? Json::parse(text)
                                                                                 : Json(text);
  }
  Json value = node.is_map() ? Json::object() : Json::array();
  for (const YamlNode& item : node.items()) value.push_back(json_of_yaml(item, bytes_left));
  for (const YamlEntry& entry : node.entries()) {
    bytes_left -= std::min(bytes_left, entry.name().size());
    // The keys are unique, so this skips the linear search of `operator[]`.
    value.get_ref<Json::object_t&>().emplace_back(entry.name(), json_of_yaml(entry.value, bytes_left));
  }
  return value;
}

/// JSON is YAML too, but its own parser is many times faster.
tl::expected<Json, std::string> parse_override_file(const std::string& text) {
  if (Json document = parse_shallow_json(text); !document.is_discarded()) return document;
  std::size_t bytes_left = 16 * text.size() + 1;
  YamlTree tree;
  const auto documents = tree.read(
      text, {.bytes_max = override_file_bytes_max, .values_max = 2 * text.size() + 100, .depth_max = 10});
  if (!documents || !tree.faults().empty()) {
    YamlError error = documents ? tree.faults().front() : documents.error();
    if (error.message.starts_with(yaml_syntax_error))
      error.message.replace(0, yaml_syntax_error.size(), "expected JSON or YAML, found an error in it: ");
    return tl::unexpected(
        fmt::format("line {}, column {}: {}", error.place.line, error.place.column, error.message));
  }
  if (documents->size() != 1)
    return tl::unexpected(
        fmt::format("expected one list of overrides, found {} documents", documents->size()));
  Json document = json_of_yaml(documents->front(), bytes_left);
  if (bytes_left == 0)
    return tl::unexpected<std::string>(
        "expected aliases that repeat at most 16 times the size of the file, found more; write the values "
        "out");
  return document;
}

void add_file_override(Json entry, std::size_t number, WallTime now, std::vector<FileOverride>& all) {
  if (!member_of(entry, "expires_at").is_null()) entry["expires"] = Json(member_of(entry, "expires_at"));
  if (const auto end = parse_date(text_of(entry, "expires")); end && *end <= now) return;
  if (member_of(entry, "expires").is_null()) entry.erase("expires");
  for (const char* key :
       {"set_by", "set_on", "set_at", "expires_at", "applies", "note", "with_bursts", "lasting"})
    entry.erase(key);
  // A database writes the number of a customer without quotes.
  if (member_of(entry, "match").is_object())
    for (Json& value : entry["match"])
      if (value.is_number_integer() || value.is_boolean()) value = value.dump();
  all.push_back({.number = number, .body = std::move(entry)});
}

}  // namespace

tl::expected<std::vector<FileOverride>, std::string> read_override_file(const std::string& text,
                                                                        WallTime now) {
  if (text.size() > override_file_bytes_max)
    return tl::unexpected(fmt::format("expected at most {} MiB, found more; write a file for each rule",
                                      override_file_bytes_max >> 20U));
  auto document = parse_override_file(text);
  if (!document) return tl::unexpected(document.error());
  if (document->contains("next") || document->contains("more"))
    return tl::unexpected<std::string>(
        "expected a whole list, found one page of it; write it with `starling override list -o json`");
  Json& list = document->contains("overrides") ? (*document)["overrides"] : *document;
  if (!list.is_array())
    return tl::unexpected<std::string>(
        "expected a list of overrides as `starling override list -o json` writes it, found none");
  std::vector<FileOverride> all;
  std::size_t number = 0;
  for (Json& entry : list) {
    ++number;
    if (!entry.is_object() || (entry.contains("lasting") && !entry["lasting"].is_object()))
      return tl::unexpected(fmt::format(
          "entry {}: expected an object with kind, rule, match and limits, found another value", number));
    if (entry.contains("lasting")) add_file_override(entry["lasting"], number, now, all);
    add_file_override(std::move(entry), number, now, all);
  }
  return all;
}

}  // namespace starling::cli
