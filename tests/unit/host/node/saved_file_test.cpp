#include "node/saved_file.hpp"

#include <doctest/doctest.h>

#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "scratch_directory.hpp"

namespace starling {
namespace {

std::vector<std::byte> framed(const std::vector<std::string>& texts) {
  std::vector<std::byte> bytes;
  for (const std::string& text : texts) append_saved_record(bytes, std::as_bytes(std::span(text)));
  return bytes;
}

void write_with_will(SavedFile& file, WillScope scope) {
  CHECK(file.append(framed({"one"})).empty());
  CHECK(file.append_will(framed({"will"}), scope).empty());
  CHECK(file.commit().empty());
}

struct ReadBack {
  SavedRead read;
  std::vector<std::string> texts;
};

ReadBack read_back(const std::string& path) {
  ReadBack back;
  back.read = read_saved_file(path, [&](std::span<const std::byte> record) {
    back.texts.emplace_back(reinterpret_cast<const char*>(record.data()), record.size());
  });
  return back;
}

TEST_SUITE("node.saved_file") {
  TEST_CASE("records come back, and nothing is in place before the first commit") {
    const ScratchDirectory at;
    const std::string path = (at / "a.counts").string();
    SavedFile file(path);
    CHECK(file.append(framed({"one", "two"})).empty());
    CHECK(read_back(path).read.end == SavedRead::End::unreadable);
    CHECK(file.commit().empty());
    CHECK(file.append(framed({"three"})).empty());
    CHECK(file.commit().empty());
    CHECK(read_back(path).texts == std::vector<std::string>{"one", "two", "three"});
    CHECK(read_back(path).read.end == SavedRead::End::whole);
    CHECK(read_back(path).read.size == file.size());
  }

  TEST_CASE("what is cut off or damaged is left out, and the rest is read") {
    const ScratchDirectory at;
    const std::string path = (at / "a.counts").string();
    {
      SavedFile file(path);
      CHECK(file.append(framed({"one", "two", "three"})).empty());
      CHECK(file.commit().empty());
    }
    const std::uint64_t size = std::filesystem::file_size(path);
    {
      std::fstream damaged(path, std::ios::in | std::ios::out | std::ios::binary);
      damaged.seekp(static_cast<std::streamoff>(read_back(path).read.last_begins) - 1);
      damaged.put('x');  // the end of "two"
    }
    CHECK(read_back(path).texts == std::vector<std::string>{"one", "three"});
    CHECK(read_back(path).read.end == SavedRead::End::damaged);
    std::filesystem::resize_file(path, size - 1);
    CHECK(read_back(path).texts == std::vector<std::string>{"one"});
    std::filesystem::resize_file(path, 5);
    CHECK(read_back(path).read.end == SavedRead::End::other);
  }

  TEST_CASE("a file that is being written is neither cut nor deleted by others") {
    const ScratchDirectory at;
    const std::string path = (at / "a.counts").string();
    {
      SavedFile file(path);
      write_with_will(file, WillScope::file);
      SavedRead read = read_back(path).read;
      CHECK(take_will(path, read, WillScope::file).empty());
      CHECK_FALSE(stamp_if_abandoned(path));
      remove_saved_file(path, read.stamp);
      CHECK(std::filesystem::exists(path));
    }
    SavedRead read = read_back(path).read;
    SavedRead other = read;
    CHECK(take_will(path, read, WillScope::file) == framed({"will"}));
    CHECK(take_will(path, other, WillScope::file).empty());  // only one of several gets it
    CHECK(read_back(path).texts == std::vector<std::string>{"one"});
    CHECK(read_back(path).read.will.empty());
    remove_saved_file(path, read.stamp);
    CHECK_FALSE(std::filesystem::exists(path));
  }

  TEST_CASE("a will is void in a copy and in another scope, but not in a file that was renamed") {
    const ScratchDirectory at;
    {
      SavedFile file((at / "a.counts").string());
      write_with_will(file, WillScope::boot);
    }
    std::filesystem::copy_file(at / "a.counts", at / "copy.counts");
    std::filesystem::rename(at / "a.counts", at / "b.counts");
    const auto is_valid = [](const std::filesystem::path& path, WillScope scope) {
      SavedRead read = read_back(path.string()).read;
      return !take_will(path.string(), read, scope).empty();
    };
    CHECK_FALSE(is_valid(at / "copy.counts", WillScope::boot));
    CHECK_FALSE(is_valid(at / "b.counts", WillScope::file));
    CHECK(is_valid(at / "b.counts", WillScope::boot));
  }

  TEST_CASE("a file that has grown since it was read is not deleted") {
    const ScratchDirectory at;
    const std::string path = (at / "a.counts").string();
    SavedStamp read;
    {
      SavedFile file(path);
      CHECK(file.commit().empty());
      read = read_back(path).read.stamp;
      CHECK(file.append(framed({"one"})).empty());
    }
    remove_saved_file(path, read);
    CHECK(std::filesystem::exists(path));
  }

  TEST_CASE("a folder that is gone is an error, not a lost file") {
    SavedFile file("/nowhere/a.counts");
    CHECK(file.append(framed({"one"})) == "No such file or directory");
  }
}

}  // namespace
}  // namespace starling
