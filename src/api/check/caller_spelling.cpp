#include "check/caller_spelling.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/trimmed.hpp"
#include "check/header_list.hpp"

namespace starling::check {

void CallerSpelling::apply(std::span<Entry> entries) {
  addresses_.clear();
  if (!texts_.empty()) texts_.clear();
  for (Entry& entry : entries) {
    if (entry.is_secret || secrets_.has(entry.key)) respell_secret(entry);
    if (!entry.counted_as.empty() || std::ranges::find(address_keys_, entry.key) == address_keys_.end())
      continue;
    if (const auto address = parse_forwarded_address(entry.value)) addresses_.assign(entry, *address);
  }
}

void CallerSpelling::respell_secret(Entry& entry) {
  entry.value = trimmed(entry.value);
  for (const std::string_view scheme : {"Bearer", "Basic"}) {
    const std::string_view rest = after_scheme(entry.value, scheme).value_or(std::string_view());
    if (rest.empty()) continue;
    const bool is_plain = entry.value.size() == scheme.size() + 1 + rest.size() &&
                          entry.value.starts_with(scheme) && entry.value[scheme.size()] == ' ';
    if (!is_plain) entry.value = texts_.emplace_back(fmt::format("{} {}", scheme, rest));
  }
}

}  // namespace starling::check
