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
    std::uint64_t size = 0;
    {
      SavedFile file(path);
      CHECK(file.append(framed({"one", "will"})).empty());
      CHECK(file.commit().empty());
      size = file.size();
      CHECK_FALSE(cut_saved_file(path, size, 18));
      remove_saved_file(path);
      CHECK(std::filesystem::exists(path));
    }
    const SavedRead read = read_back(path).read;
    CHECK(cut_saved_file(path, size, read.last_begins));
    CHECK_FALSE(cut_saved_file(path, size, read.last_begins));  // only one of several gets it
    CHECK(read_back(path).texts == std::vector<std::string>{"one"});
    remove_saved_file(path);
    CHECK_FALSE(std::filesystem::exists(path));
  }

  TEST_CASE("a folder that is gone is an error, not a lost file") {
    SavedFile file("/nowhere/a.counts");
    CHECK(file.append(framed({"one"})) == "No such file or directory");
  }
}

}  // namespace
}  // namespace starling
