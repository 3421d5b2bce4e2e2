/// Finds the entries whose keys a header lists, as in `Starling-Secret: principal, session`.
#pragma once

#include <starling/request.hpp>

#include <algorithm>
#include <span>
#include <string_view>

namespace starling {

template <class Visit>
void for_each_listed(std::string_view list, std::span<Entry> entries, const Visit& visit) {
  while (!list.empty()) {
    std::string_view key = list.substr(0, list.find(','));
    list.remove_prefix(std::min(list.size(), key.size() + 1));
    while (key.starts_with(' ') || key.starts_with('\t')) key.remove_prefix(1);
    while (key.ends_with(' ') || key.ends_with('\t')) key.remove_suffix(1);
    for (Entry& entry : entries)
      if (entry.key == key) visit(entry);
  }
}

}  // namespace starling
