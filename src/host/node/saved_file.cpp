#include "node/saved_file.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <memory>
#include <string_view>

#include "base/keyed_hash.hpp"
#include "wire/messages.hpp"

namespace starling {
namespace {

constexpr std::string_view first_line = "starling counts 1\n";
constexpr std::size_t record_head_bytes = 8;

std::string reason(int error) {
  return std::strerror(error);
}

std::uint32_t check_of(std::span<const std::byte> record) {
  static const KeyedHash hash("starling counts");
  return static_cast<std::uint32_t>(hash(record));
}

void put_number(std::vector<std::byte>& out, std::uint32_t number) {
  for (int i = 0; i < 4; ++i) out.push_back(static_cast<std::byte>(number >> (8 * i) & 0xFF));
}

std::uint32_t number_at(const std::byte* bytes) {
  std::uint32_t number = 0;
  for (int i = 0; i < 4; ++i) number |= std::to_integer<std::uint32_t>(bytes[i]) << (8 * i);
  return number;
}

class LockedFile {
 public:
  LockedFile(const std::string& path, int flags) : descriptor_(::open(path.c_str(), flags | O_CLOEXEC)) {}
  ~LockedFile() {
    if (descriptor_ >= 0) ::close(descriptor_);
  }
  LockedFile(const LockedFile&) = delete;
  LockedFile& operator=(const LockedFile&) = delete;
  int get() const { return descriptor_; }
  bool is_open() const { return descriptor_ >= 0; }
  /// The writer holds the lock as long as it runs.
  bool lock() const { return is_open() && ::flock(descriptor_, LOCK_EX | LOCK_NB) == 0; }

 private:
  int descriptor_;
};

/// A new file is safe only when its name is, too.
std::string sync_folder_of(const std::string& path) {
  const std::string folder = path.substr(0, path.rfind('/') + 1);
  const LockedFile opened(folder, O_RDONLY | O_DIRECTORY);
  return opened.is_open() && ::fsync(opened.get()) == 0 ? "" : reason(errno);
}

}  // namespace

void append_saved_record(std::vector<std::byte>& out, std::span<const std::byte> record) {
  put_number(out, static_cast<std::uint32_t>(record.size()));
  put_number(out, check_of(record));
  out.insert(out.end(), record.begin(), record.end());
}

SavedFile::~SavedFile() {
  if (descriptor_ < 0) return;
  ::close(descriptor_);
  if (!is_in_place_) ::unlink((path_ + ".new").c_str());
}

std::string SavedFile::append(std::span<const std::byte> records) {
  if (descriptor_ < 0) {
    descriptor_ = ::open((path_ + ".new").c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (descriptor_ < 0) return reason(errno);
    (void)::flock(descriptor_, LOCK_EX | LOCK_NB);  // some network file systems have no locks
    if (std::string error = append(std::as_bytes(std::span(first_line))); !error.empty()) return error;
  }
  while (!records.empty()) {
    const ssize_t written = ::write(descriptor_, records.data(), records.size());
    if (written < 0 && errno == EINTR) continue;
    if (written <= 0) return reason(written < 0 ? errno : ENOSPC);
    records = records.subspan(static_cast<std::size_t>(written));
    size_ += static_cast<std::uint64_t>(written);
  }
  return {};
}

std::string SavedFile::commit() {
  if (std::string error = append({}); !error.empty()) return error;
  if (::fdatasync(descriptor_) != 0) return reason(errno);
  struct stat there {};
  if (is_in_place_) return ::stat(path_.c_str(), &there) == 0 ? "" : reason(errno);
  if (::rename((path_ + ".new").c_str(), path_.c_str()) != 0) return reason(errno);
  is_in_place_ = true;
  return sync_folder_of(path_);
}

SavedRead read_saved_file(const std::string& path,
                          const std::function<void(std::span<const std::byte>)>& on_record) {
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> file(std::fopen(path.c_str(), "rbe"), std::fclose);
  SavedRead read;
  if (!file) {
    read.end = SavedRead::End::unreadable;
    read.error = reason(errno);
    return read;
  }
  std::setvbuf(file.get(), nullptr, _IOFBF, std::size_t{1} << 20);
  std::array<char, first_line.size()> line{};
  const std::size_t line_bytes = std::fread(line.data(), 1, line.size(), file.get());
  if (line_bytes < line.size() || std::string_view(line.data(), line.size()) != first_line) {
    read.end = SavedRead::End::other;
    return read;
  }
  read.size = read.last_begins = line.size();
  std::array<std::byte, wire::datagram_bytes_max> record;
  for (;;) {
    std::array<std::byte, record_head_bytes> head;
    const std::size_t head_bytes = std::fread(head.data(), 1, head.size(), file.get());
    if (head_bytes == 0) break;
    const std::size_t size = head_bytes == head.size() ? number_at(head.data()) : 0;
    if (head_bytes == head.size() && (size == 0 || size > record.size())) {
      read.end = SavedRead::End::damaged;  // where the next record begins is unknown
      return read;
    }
    if (size == 0 || std::fread(record.data(), 1, size, file.get()) != size) {
      if (read.end == SavedRead::End::whole) read.end = SavedRead::End::cut_off;
      break;
    }
    read.last_begins = read.size;
    read.size += head.size() + size;
    const std::span<const std::byte> bytes = std::span(record).first(size);
    if (check_of(bytes) == number_at(head.data() + 4))
      on_record(bytes);
    else
      read.end = SavedRead::End::damaged;
  }
  if (std::ferror(file.get()) != 0) {
    read.end = SavedRead::End::unreadable;
    read.error = reason(errno);
  }
  return read;
}

bool cut_saved_file(const std::string& path, std::uint64_t size_before, std::uint64_t size) {
  const LockedFile file(path, O_RDWR);
  struct stat found {};
  return file.lock() && ::fstat(file.get(), &found) == 0 &&
         static_cast<std::uint64_t>(found.st_size) == size_before &&
         ::ftruncate(file.get(), static_cast<off_t>(size)) == 0 && ::fsync(file.get()) == 0;
}

void remove_saved_file(const std::string& path) {
  const LockedFile file(path, O_RDWR);
  if (file.lock()) ::unlink(path.c_str());
}

}  // namespace starling
