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
#include <fstream>
#include <memory>
#include <string_view>

#include "base/keyed_hash.hpp"
#include "wire/messages.hpp"

namespace starling {
namespace {

constexpr std::string_view first_line = "starling counts 1\n";
constexpr std::size_t record_head_bytes = 8;
constexpr std::string_view will_mark = "WILL";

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

SavedStamp saved_stamp_of(const struct stat& found) {
  return {.inode = found.st_ino,
          .size = static_cast<std::uint64_t>(found.st_size),
          .written_s = found.st_mtim.tv_sec,
          .written_ns = found.st_mtim.tv_nsec};
}

SavedStamp saved_stamp_of(int descriptor) {
  struct stat found {};
  return ::fstat(descriptor, &found) == 0 ? saved_stamp_of(found) : SavedStamp{};
}

/// What a will in this file begins with. Numbers of inodes are used again, so the time of birth is a part of
/// it.
std::vector<std::byte> will_head(int descriptor, WillScope scope) {
  std::string place = fmt::format("{}", saved_stamp_of(descriptor).inode);
  struct statx found {};
  if (::statx(descriptor, "", AT_EMPTY_PATH, STATX_BTIME, &found) == 0 && (found.stx_mask & STATX_BTIME) != 0)
    place += fmt::format(" {}.{}", found.stx_btime.tv_sec, found.stx_btime.tv_nsec);
  if (scope == WillScope::boot) {
    std::string boot;
    std::ifstream("/proc/sys/kernel/random/boot_id") >> boot;
    place += fmt::format(" {}:{} {}", found.stx_dev_major, found.stx_dev_minor, boot);
  }
  const auto mark = std::as_bytes(std::span(will_mark));
  std::vector<std::byte> head(mark.begin(), mark.end());
  put_number(head, check_of(std::as_bytes(std::span(place))));
  return head;
}

bool record_begins_with(std::span<const std::byte> record, std::span<const std::byte> head) {
  return record.size() >= head.size() && std::equal(head.begin(), head.end(), record.begin());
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

std::string SavedFile::append_will(std::span<const std::byte> will, WillScope scope) {
  if (std::string error = append({}); !error.empty()) return error;
  std::vector<std::byte> record = will_head(descriptor_, scope);
  record.insert(record.end(), will.begin(), will.end());
  std::vector<std::byte> framed;
  append_saved_record(framed, record);
  return append(framed);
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
  read.stamp = saved_stamp_of(::fileno(file.get()));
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
    read.will.clear();
    if (check_of(bytes) != number_at(head.data() + 4))
      read.end = SavedRead::End::damaged;
    else if (record_begins_with(bytes, std::as_bytes(std::span(will_mark))))
      read.will.assign(bytes.begin(), bytes.end());
    else
      on_record(bytes);
  }
  if (std::ferror(file.get()) != 0) {
    read.end = SavedRead::End::unreadable;
    read.error = reason(errno);
  }
  return read;
}

std::vector<std::byte> take_will(const std::string& path, SavedRead& read, WillScope scope) {
  if (read.will.empty() || read.end != SavedRead::End::whole) return {};
  const LockedFile file(path, O_RDWR);
  if (!file.lock() || saved_stamp_of(file.get()) != read.stamp) return {};
  const std::vector<std::byte> head = will_head(file.get(), scope);
  if (!record_begins_with(read.will, head)) return {};
  if (::ftruncate(file.get(), static_cast<off_t>(read.last_begins)) != 0 || ::fsync(file.get()) != 0)
    return {};
  read.stamp = saved_stamp_of(file.get());
  return {read.will.begin() + std::ssize(head), read.will.end()};
}

std::optional<SavedStamp> stamp_if_abandoned(const std::string& path) {
  const LockedFile file(path, O_RDWR);
  return file.lock() ? std::optional(saved_stamp_of(file.get())) : std::nullopt;
}

void remove_saved_file(const std::string& path, const SavedStamp& read) {
  const LockedFile file(path, O_RDWR);
  // By its path: the writer may have put a new file there before it gave up the lock of this one.
  struct stat found {};
  if (file.lock() && ::stat(path.c_str(), &found) == 0 && saved_stamp_of(found) == read)
    ::unlink(path.c_str());
}

}  // namespace starling
