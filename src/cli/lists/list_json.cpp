#include "cli/lists/list_json.hpp"

#include <algorithm>
#include <array>

#include "admin/json_body.hpp"
#include "admin/json_values.hpp"
#include "base/letter_case.hpp"
#include "cli/lists/list_entry.hpp"
#include "cli/lists/list_header.hpp"

namespace starling::cli {
namespace {

constexpr std::array<std::string_view, 11> json_address_keys{
    "cidr",   "ip",     "ipAddress", "ip_address", "address",   "network",
    "subnet", "prefix", "range",     "ipv4Prefix", "ipv6Prefix"};
/// Beside an address, these change what it means.
constexpr std::array<std::string_view, 7> json_refused_keys{"error", "errors",  "end",   "end_ip",
                                                            "endIp", "last_ip", "lastIp"};

constexpr std::string_view json_remedy =
    "convert other JSON with jq, as \"The ranges of clouds\" in /usr/share/starling/docs/blocks.md shows";

/// Of a valid JSON string.
std::string json_string_text(std::string_view quoted) {
  if (!quoted.contains('\\')) return std::string(quoted.substr(1, quoted.size() - 2));
  return admin::JsonBody::parse(quoted).get<std::string>();
}

/// True if a string in the valid JSON is an address, a network or a range. Only strings inside of at least
/// `depth_min` arrays count.
bool has_address_string(std::string_view json, int depth_min) {
  int depth = 0;
  for (std::size_t at = 0; at < json.size(); ++at) {
    if (json[at] == '[') ++depth;
    if (json[at] == ']') --depth;
    if (json[at] != '"') continue;

    const std::size_t first = ++at;
    while (json[at] != '"') at += json[at] == '\\' ? 2 : 1;
    const std::string_view text = json.substr(first, at - first);
    // Some encoders write a slash as `\/`.
    if (depth >= depth_min && read_list_entry(text.substr(0, text.find('\\')))) return true;
  }
  return false;
}

struct ListObject {
  std::string_view address;
  std::string_view data;       ///< the list of entries
  bool is_of_crawler = false;  ///< that list is named `prefixes`, or the address like an entry of it
  bool is_metadata = false;
  bool is_unclear = false;
  bool has_length = false;  ///< of a prefix, beside the address
};

ListObject read_list_object(std::string_view object) {
  ListObject found;
  admin::JsonValues members = admin::JsonValues::inside(object);
  for (std::string_view quoted = members.next(); !quoted.empty(); quoted = members.next()) {
    const std::string_view key = quoted.substr(1, quoted.size() - 2);
    const std::string_view value = members.next();
    const auto is_key = [&](std::string_view known) { return same_word(key, known); };
    const bool is_address = std::ranges::any_of(json_address_keys, is_key);
    const bool is_data = (key == "data" || key == "prefixes") && value.starts_with('[');
    const bool is_second = (is_address || is_data) && !(found.address.empty() && found.data.empty());
    found.has_length =
        found.has_length || (!is_address && !is_data && (names_prefix_length(key) || is_key("length")));

    if (is_second || std::ranges::any_of(json_refused_keys, is_key)) found.is_unclear = true;
    if (is_address) found.address = value;
    if (is_data) found.data = value;
    if ((is_data && key == "prefixes") || is_key("ipv4Prefix") || is_key("ipv6Prefix"))
      found.is_of_crawler = true;
    if (key == "type" && value == R"("metadata")") found.is_metadata = true;
  }
  if (found.has_length && !found.address.contains('/')) found.is_unclear = true;
  return found;
}

/// A further member that has addresses, as AWS's `ipv6_prefixes`; empty if none has.
/// Beside `data`, only arrays count, because an API may name its client's address in the metadata.
std::string_view second_list_in(std::string_view object, const ListObject& read) {
  admin::JsonValues members = admin::JsonValues::inside(object);
  for (std::string_view quoted = members.next(); !quoted.empty(); quoted = members.next()) {
    const std::string_view value = members.next();
    if (value.data() == read.data.data() || value.data() == read.address.data()) continue;
    if (has_address_string(value, read.is_of_crawler ? 0 : 1)) return quoted;
  }
  return {};
}

ListOutcome read_json_item(std::string_view item, const TakeJsonEntry& take) {
  if (item.starts_with('"')) return take(json_string_text(item), item);

  const ListObject object = item.starts_with('{') ? read_list_object(item) : ListObject();
  const bool has_more = object.is_of_crawler && !second_list_in(item, object).empty();
  if (!object.is_unclear && !has_more && object.address.starts_with('"'))
    return take(json_string_text(object.address), item);
  if (object.is_metadata && object.address.empty() && object.data.empty()) return {};
  return std::unexpected(
      ListFault{R"(JSON with one address or network, such as {"cidr":"192.0.2.0/24"})", item, json_remedy});
}

}  // namespace

ListOutcome read_list_json(std::string_view value, const TakeJsonEntry& take) {
  if (!admin::is_valid_json(value)) return std::unexpected(ListFault{"valid and complete JSON", value});

  if (value.starts_with('{')) {
    const ListObject object = read_list_object(value);
    if (object.data.empty() || object.is_unclear) return read_json_item(value, take);
    if (const std::string_view second = second_list_in(value, object); !second.empty())
      return std::unexpected(
          ListFault{"no second list of addresses", second.substr(1, second.size() - 2), json_remedy});
    // No crawler is without addresses. As an exception, such a file would let a list block a search engine.
    if (object.is_of_crawler && admin::JsonValues::inside(object.data).next().empty())
      return std::unexpected(
          ListFault{R"(at least one entry in "prefixes")", value, "download the file again"});
    value = object.data;
  }
  admin::JsonValues items = admin::JsonValues::inside(value);
  for (std::string_view item = items.next(); !item.empty(); item = items.next())
    if (auto read = read_json_item(item, take); !read) return read;
  return {};
}

}  // namespace starling::cli
