#include "xds/discovery_codec.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <protozero/pbf_reader.hpp>
#include <protozero/pbf_writer.hpp>
#include <stdexcept>

#include "base/shown_text.hpp"
#include "base/surrogates.hpp"
#include "base/visible_text.hpp"

namespace starling::xds {
namespace {

using protozero::pbf_reader;
using protozero::pbf_writer;

constexpr std::string_view config_type = "type.googleapis.com/ratelimit.config.ratelimit.v3.RateLimitConfig";
constexpr std::size_t nesting_max = 32;
constexpr std::size_t resources_max = 100'000;
constexpr std::int32_t invalid_argument = 3;

constexpr std::uint32_t sized(std::uint32_t field) {
  return protozero::tag_and_type(field, protozero::pbf_wire_type::length_delimited);
}
constexpr std::uint32_t number(std::uint32_t field) {
  return protozero::tag_and_type(field, protozero::pbf_wire_type::varint);
}

/// The last value of a field counts.
protozero::data_view field_of(pbf_reader message, std::uint32_t field) {
  protozero::data_view value("");
  while (message.next(field, protozero::pbf_wire_type::length_delimited)) value = message.get_view();
  return value;
}

std::string quoted(protozero::data_view text) {
  std::string json;
  append_visible_json_string(json, {text.data(), text.size()});
  return with_joined_surrogates(json);
}

std::string policy_text(pbf_reader policy) {
  constexpr std::array<std::string_view, 8> units{"",    "second", "minute", "hour",
                                                  "day", "month",  "year",   "week"};
  std::uint64_t unit = 0;
  std::uint32_t requests = 0;
  bool is_unlimited = false;
  const protozero::data_view name = field_of(policy, 4);
  std::string replaces;
  while (policy.next()) {
    switch (policy.tag_and_type()) {
      case number(1):
        unit = policy.get_uint64();
        break;
      case number(2):
        requests = policy.get_uint32();
        break;
      case number(3):
        is_unlimited = policy.get_uint64() != 0;
        break;
      case sized(5):
        replaces += fmt::format("{{name: {}}}, ", quoted(field_of(policy.get_message(), 1)));
        break;
      default:
        policy.skip();
    }
  }
  std::string text = is_unlimited ? "unlimited: true" : fmt::format("requests_per_unit: {}", requests);
  if (unit != 0) text += ", unit: " + (unit < units.size() ? std::string(units[unit]) : std::to_string(unit));
  if (!name.empty()) text += ", name: " + quoted(name);
  if (!replaces.empty()) text += ", replaces: [" + replaces + "]";
  return "{" + text + "}";
}

/// Writes files, together at most as much as one file may have. Throws `std::length_error`.
class FileWriter {
 public:
  ImportText file_of(pbf_reader config) {
    line(0, "domain: " + quoted(field_of(config, 2)));
    descriptors(config, 0);
    return {.file = shown(field_of(config, 2).to_string()), .text = std::exchange(text_, {})};
  }

 private:
  void line(std::size_t depth, std::string_view text) {
    bytes_ += 2 * depth + text.size() + 1;
    if (bytes_ > import_bytes_max)
      throw std::length_error("expected limits of at most 128 MiB as text, found more");
    text_.append(2 * depth, ' ').append(text) += '\n';
  }
  void descriptors(pbf_reader parent, std::size_t depth);

  std::string text_;
  std::size_t bytes_ = 0;
};

// NOLINTNEXTLINE(misc-no-recursion): bounded by `nesting_max`
void FileWriter::descriptors(pbf_reader parent, std::size_t depth) {
  if (depth > nesting_max)
    throw std::length_error("expected descriptors that are nested at most 32 deep, found deeper ones");
  for (bool is_first = true; parent.next(depth == 0 ? 3 : 4, protozero::pbf_wire_type::length_delimited);
       is_first = false) {
    if (is_first) line(depth, "descriptors:");
    const pbf_reader descriptor = parent.get_message();
    line(depth, "- key: " + quoted(field_of(descriptor, 1)));
    if (const auto value = field_of(descriptor, 2); !value.empty())
      line(depth + 1, "value: " + quoted(value));
    if (!field_of(descriptor, 8).empty()) line(depth + 1, "metadata: {}");
    for (pbf_reader fields = descriptor; fields.next();) {
      switch (fields.tag_and_type()) {
        case sized(3):
          line(depth + 1, "rate_limit: " + policy_text(fields.get_message()));
          break;
        case number(5):
          if (fields.get_uint64() != 0) line(depth + 1, "shadow_mode: true");
          break;
        case number(7):
          if (fields.get_uint64() != 0) line(depth + 1, "quota_mode: true");
          break;
        default:
          fields.skip();
      }
    }
    descriptors(descriptor, depth + 1);
  }
}

std::expected<std::vector<ImportText>, std::string> files_of(pbf_reader response) {
  const auto other_type = [](const std::string& type) {
    return std::unexpected(
        fmt::format("expected resources of the type RateLimitConfig, found {}", in_quotes(type)));
  };
  // Otherwise an empty list of something else would remove all limits.
  if (const std::string type = field_of(response, 4).to_string(); type != config_type)
    return other_type(type);
  std::vector<ImportText> files;
  FileWriter writer;
  while (response.next(2, protozero::pbf_wire_type::length_delimited)) {
    const pbf_reader any = response.get_message();
    if (const std::string type = field_of(any, 1).to_string(); type != config_type) return other_type(type);
    if (files.size() == resources_max)
      return std::unexpected(fmt::format("expected at most {} resources, found more", resources_max));
    files.push_back(writer.file_of(pbf_reader(field_of(any, 2))));
  }
  std::sort(files.begin(), files.end(),
            [](const ImportText& a, const ImportText& b) { return a.text < b.text; });
  return files;
}

}  // namespace

Pairs pairs_of(std::string_view list, char separator) {
  Pairs pairs;
  while (!list.empty()) {
    const std::string_view item = list.substr(0, list.find(','));
    list.remove_prefix(std::min(item.size() + 1, list.size()));
    if (const std::size_t at = item.find(separator); at != std::string_view::npos)
      pairs.emplace_back(item.substr(0, at), item.substr(at + 1));
  }
  return pairs;
}

std::string encode(const DiscoveryRequest& request) {
  std::string bytes;
  pbf_writer out(bytes);
  out.add_string(1, request.version);
  {
    pbf_writer node(out, 2);
    node.add_string(1, request.node_id);
    pbf_writer metadata(node, 3);
    for (const auto& [key, value] : request.node_metadata) {
      pbf_writer entry(metadata, 1);
      entry.add_string(1, key);
      pbf_writer(entry, 2).add_string(3, value);
    }
  }
  out.add_string(4, config_type.data(), config_type.size());
  out.add_string(5, request.nonce);
  if (!request.refusal.empty()) {
    pbf_writer status(out, 6);
    status.add_int32(1, invalid_argument);
    status.add_string(2, request.refusal);
  }
  return bytes;
}

DiscoveryResponse decode_response(std::string_view bytes) {
  DiscoveryResponse response;
  try {
    const pbf_reader message(bytes.data(), bytes.size());
    response.version = field_of(message, 1).to_string();
    response.nonce = field_of(message, 5).to_string();
    response.files = files_of(message);
  } catch (const protozero::exception&) {
    response.files = std::unexpected<std::string>(
        "expected a DiscoveryResponse with RateLimitConfig resources, found a damaged message");
  } catch (const std::length_error& error) {
    response.files = std::unexpected<std::string>(error.what());
  }
  return response;
}

}  // namespace starling::xds
