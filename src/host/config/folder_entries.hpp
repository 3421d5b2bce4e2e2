/// Lists a folder without throwing.
#pragma once

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <vector>

namespace starling {

/// Sorted. An error ends the list.
inline std::vector<std::filesystem::path> entries_of(const std::filesystem::path& directory) {
  std::vector<std::filesystem::path> entries;
  std::error_code error;
  for (std::filesystem::directory_iterator item(directory, error), end; !error && item != end;
       item.increment(error))
    entries.push_back(item->path());
  std::sort(entries.begin(), entries.end());
  return entries;
}

}  // namespace starling
