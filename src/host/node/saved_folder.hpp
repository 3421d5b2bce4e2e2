/// The files that other runs have written into a state directory, and what this node has read of them.
///
/// A file is known by its stamp, not by its name: its writer may have run on after it was read. All functions
/// that look at the directory block.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "node/saved_file.hpp"

namespace starling {

class SavedFolder {
 public:
  /// A larger file waits for the next start of a node, which needs no memory for it.
  static constexpr std::uint64_t loaded_bytes_max = std::uint64_t{256} << 20;

  enum class Fate : std::uint8_t {
    superseded,      ///< this node has all of it
    waits_for_room,  ///< in the table of counters
    kept,
  };
  struct Loaded {
    std::string path;
    SavedRead read;
    std::deque<std::vector<std::byte>> records;
  };

  SavedFolder() = default;
  /// `own_path`: the file of this node.
  explicit SavedFolder(std::string own_path) : own_path_(std::move(own_path)) {}

  /// Sorted; with the unfinished files, because a killed node leaves counts in them.
  std::vector<std::string> list(std::error_code& error) const;
  void on_read(const std::string& path, const SavedStamp& stamp, Fate fate) { read_[path] = {stamp, fate}; }
  /// The files that wait for room count as unread again. False if there are none.
  bool on_room();

  /// Call it when this node's file has all that was read.
  void remove_superseded();
  /// One file whose writer has stopped, and which was not read as it is now.
  std::optional<Loaded> load_unread() const;

 private:
  struct Read {
    SavedStamp stamp;
    Fate fate = Fate::kept;
  };

  std::string own_path_;
  std::map<std::string, Read> read_;
};

}  // namespace starling
