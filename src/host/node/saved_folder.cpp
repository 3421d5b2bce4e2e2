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
  bool has_any = false;
  for (auto& [path, read] : read_) {
    if (read.outcome.fate != Fate::waits_for_room) continue;
    read.stamp = {};  // its problem lasts until it is read
    has_any = true;
  }
  return has_any;
}

void SavedFolder::tidy() {
  for (const auto& [path, read] : read_) {
    if (read.outcome.fate == Fate::superseded) remove_saved_file(path, read.stamp);
    if (read.outcome.fate == Fate::damaged) set_saved_file_aside(path, read.stamp);
  }
  look_again();
}

void SavedFolder::look_again() {
  std::error_code error;
  std::erase_if(read_,
                [&](const auto& item) { return !std::filesystem::exists(item.first, error) && !error; });
  std::vector<std::string> found;
  for (auto entry =
           std::filesystem::directory_iterator(std::filesystem::path(own_path_).parent_path(), error);
       !error && entry != std::filesystem::directory_iterator(); entry.increment(error))
    if (entry->path().native().ends_with(damaged_file_ending) && found.size() < reported_files_max)
      found.push_back(entry->path().string());
  std::sort(found.begin(), found.end());
  if (!error) set_aside_ = std::move(found);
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

std::vector<std::string> SavedFolder::problems() const {
  std::vector<std::string> lines;
  for (const auto& [path, read] : read_)
    if (!read.outcome.problem.empty() && lines.size() < reported_files_max)
      lines.push_back(read.outcome.problem);
  return lines;
}

std::vector<std::string> SavedFolder::damaged_paths() const {
  std::vector<std::string> paths = set_aside_;
  for (const auto& [path, read] : read_)
    if (read.outcome.fate == Fate::damaged && paths.size() < reported_files_max) paths.push_back(path);
  return paths;
}

}  // namespace starling
