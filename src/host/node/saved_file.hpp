/// A file of saved counts: datagrams as the nodes send them, one after the other. docs/saved-counts.md has
/// the format.
///
/// A file only grows, until a new one replaces it. So whatever stops the writer, everything before is intact.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <vector>

namespace starling {

inline constexpr std::string_view saved_file_ending = ".counts";

/// Appends `record` to `out` as it stands in the file.
void append_saved_record(std::vector<std::byte>& out, std::span<const std::byte> record);

/// Writes a file. All functions block; they return what went wrong, or nothing. After an error the file
/// cannot be used any more.
class SavedFile {
 public:
  /// Nothing is at `path` before the first `commit`.
  explicit SavedFile(std::string path) : path_(std::move(path)) {}
  ~SavedFile();
  SavedFile(const SavedFile&) = delete;
  SavedFile& operator=(const SavedFile&) = delete;

  std::string append(std::span<const std::byte> records);
  /// Makes sure that everything survives a power failure, and that it is found at `path`.
  std::string commit();
  std::uint64_t size() const { return size_; }

 private:
  std::string path_;
  int descriptor_ = -1;
  std::uint64_t size_ = 0;
  bool is_in_place_ = false;
};

struct SavedRead {
  enum class End : std::uint8_t {
    whole,
    cut_off,     ///< in the middle of the last record: the writer was killed, or the machine lost power
    damaged,     ///< some records were left out
    other,       ///< not a file of counts, or of a later version
    unreadable,  ///< `error` says why
  };
  End end = End::whole;
  std::string error;
  std::uint64_t last_begins = 0;  ///< where the last record begins
  std::uint64_t size = 0;
};
SavedRead read_saved_file(const std::string& path,
                          const std::function<void(std::span<const std::byte>)>& on_record);

/// Cuts `path` off at `size`, if it still has `size_before` bytes and no process is writing it. True for at
/// most one caller, also among several machines with a common volume.
bool cut_saved_file(const std::string& path, std::uint64_t size_before, std::uint64_t size);
/// Deletes the file unless a running process is writing it.
void remove_saved_file(const std::string& path);

}  // namespace starling
