#include "config/envoy_folder.hpp"

#include <algorithm>
#include <deque>
#include <filesystem>
#include <set>
#include <system_error>

#include "config/folder_entries.hpp"

namespace starling {

std::vector<std::string> EnvoyFolder::files_below(const std::string& directory, std::size_t files_max) const {
  namespace fs = std::filesystem;
  std::deque<fs::path> waiting{fs::path(directory)};
  if (has_namesakes)
    for (const fs::path& entry : entries_of(fs::path(directory).parent_path()))
      if (entry.string().starts_with(directory + '.')) waiting.push_back(entry);
  std::vector<std::string> files;
  std::set<fs::path> seen;
  for (; !waiting.empty() && files.size() <= files_max; waiting.pop_front()) {
    const fs::path path = waiting.front();
    std::error_code error;
    if (!seen.insert(fs::canonical(path, error)).second || error) continue;
    if (fs::is_regular_file(path, error)) files.push_back(path.string());
    for (const fs::path& entry : entries_of(path)) {
      // `..data` has the files of a ConfigMap a second time.
      const std::string name = entry.filename().string();
      if (!name.starts_with('.') || (has_dot_files && !name.starts_with("..") && name != ".git"))
        waiting.push_back(entry);
    }
  }
  std::sort(files.begin(), files.end());
  return files;
}

}  // namespace starling
