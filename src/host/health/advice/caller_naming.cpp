#include "health/advice/caller_naming.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "base/keyed_hash.hpp"

namespace starling {
namespace {

/// Neither the order of the keys nor the case of a header's name changes a caller.
std::uint64_t hash_of_attributes(const Settings& settings) {
  const KeyedHash hash(settings.cluster);
  std::uint64_t sum = 0;
  for (const Attribute& attribute : settings.attributes.attributes()) {
    std::uint64_t state = hash(0, 0, attribute.key);
    for (const AttributeSource& source : attribute.sources) {
      std::string text = source.fact ? fmt::format("@{}", name(*source.fact)) : source.header;
      for (char& c : text) c = static_cast<char>(c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c);
      state = hash(state, 0, text);
    }
    sum += state;
  }
  return sum;
}

std::map<std::string_view, std::string_view> values_in(std::string_view naming) {
  std::map<std::string_view, std::string_view> values;
  while (!naming.empty()) {
    const std::string_view item = naming.substr(0, naming.find(','));
    naming.remove_prefix(std::min(item.size() + 1, naming.size()));
    if (const std::size_t sign = item.find('='); sign != std::string_view::npos)
      values[item.substr(0, sign)] = item.substr(sign + 1);
  }
  return values;
}

}  // namespace

std::string naming_of(const Settings& settings) {
  std::uint32_t address_keys = 0;
  for (const std::string& key : settings.address_keys)
    address_keys += static_cast<std::uint32_t>(KeyedHash(settings.cluster)(0, 0, key));
  return fmt::format(
      "attributes={:x},trusted-hops={},client-prefix-v4={},client-prefix-v6={},address-keys={:x}",
      hash_of_attributes(settings), settings.trusted_hops, settings.client_prefixes.v4,
      settings.client_prefixes.v6, address_keys);
}

std::string naming_difference(std::string_view ours, std::string_view theirs) {
  if (ours == theirs) return {};
  const auto there = values_in(theirs);
  for (const auto& [setting, here] : values_in(ours)) {
    const auto found = there.find(setting);
    if (found == there.end() || found->second == here) continue;
    return setting == "attributes" || setting == "address-keys"
               ? fmt::format("other --{}", setting)
               : fmt::format("--{} {} (here: {})", setting, found->second, here);
  }
  return {};
}

}  // namespace starling
