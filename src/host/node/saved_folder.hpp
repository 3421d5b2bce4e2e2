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
  static constexpr std::size_t reported_files_max = 100;

  enum class Fate : std::uint8_t {
    superseded,      ///< this node has all of it
    damaged,         ///< this node has all that can be read of it
    waits_for_room,  ///< in the table of counters
    kept,
  };
  struct Outcome {
    Fate fate = Fate::kept;
    std::string problem = {};  ///< why intact counts were not taken; one line with the path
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
  void on_read(const std::string& path, const SavedStamp& stamp, Outcome outcome) {
    read_[path] = {stamp, std::move(outcome)};
  }
  /// The files that wait for room count as unread again. False if there are none.
  bool on_room();

  /// Deletes superseded files and sets damaged ones aside. Call it when this node's file has all that was
  /// read.
  void tidy();
  /// Forgets the files that are gone, and finds those that any run has set aside.
  void look_again();
  /// One file whose writer has stopped, and which was not read as it is now.
  std::optional<Loaded> load_unread() const;

  /// These two tell of the last look, and do not block.
  std::vector<std::string> problems() const;
  std::vector<std::string> damaged_paths() const;

 private:
  struct Read {
    SavedStamp stamp;
    Outcome outcome;
  };

  std::string own_path_;
  std::map<std::string, Read> read_;
  std::vector<std::string> set_aside_;  // paths
};

}  // namespace starling
