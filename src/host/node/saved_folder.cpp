#include "node/saved_folder.hpp"

#include <algorithm>
#include <chrono>
#include <filesystem>

namespace starling {
namespace {

/// A writer creates its file, locks it, and then writes. In between it looks abandoned.
bool is_being_created(const std::filesystem::directory_entry& entry) {
  std::error_code error;
  return entry.file_size(error) == 0 &&
         entry.last_write_time(error) >
             std::filesystem::file_time_type::clock::now() - std::chrono::minutes(1);
}

}  // namespace

std::vector<std::string> SavedFolder::list(std::error_code& error) const {
  const std::filesystem::path own(own_path_);
  std::vector<std::string> paths;
  for (auto entry = std::filesystem::directory_iterator(own.parent_path(), error);
       !error && entry != std::filesystem::directory_iterator(); entry.increment(error)) {
    const std::string name = entry->path().filename().string();
    if (name.starts_with(own.filename().string())) continue;
    if (name.ends_with(saved_file_ending) ||
        (name.ends_with(unfinished_file_ending) && !is_being_created(*entry)))
      paths.push_back(entry->path().string());
  }
  std::sort(paths.begin(), paths.end());
  return paths;
}

bool SavedFolder::on_room() {
  return std::erase_if(read_, [](const auto& item) { return item.second.fate == Fate::waits_for_room; }) > 0;
}

void SavedFolder::remove_superseded() {
  for (const auto& [path, read] : read_)
    if (read.fate == Fate::superseded) remove_saved_file(path, read.stamp);
  std::erase_if(read_, [](const auto& item) {
    std::error_code error;
    return !std::filesystem::exists(item.first, error);
  });
}

std::optional<SavedFolder::Loaded> SavedFolder::load_unread() const {
  std::error_code error;
  for (const std::string& path : list(error)) {
    const std::optional<SavedStamp> stamp = stamp_if_abandoned(path);
    if (!stamp || stamp->size > loaded_bytes_max || !std::filesystem::is_regular_file(path, error)) continue;
    const auto known = read_.find(path);
    if (known != read_.end() && known->second.stamp == *stamp) continue;
    Loaded loaded{.path = path, .read = {}, .records = {}};
    loaded.read = read_saved_file(path, [&](std::span<const std::byte> record) {
      loaded.records.emplace_back(record.begin(), record.end());
    });
    return loaded;
  }
  return std::nullopt;
}

}  // namespace starling
