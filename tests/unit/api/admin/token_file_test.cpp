#include "admin/token_file.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <doctest/doctest.h>
#include <cstdio>
#include <cstdlib>
#include <string>

#include "../../contains.hpp"

namespace starling::admin {
namespace {

/// A temporary file that is deleted with this object.
struct ScratchFile {
  explicit ScratchFile(const std::string& content, mode_t mode = 0600) {
    const int fd = mkstemp(path.data());
    REQUIRE(fd >= 0);
    REQUIRE(write(fd, content.data(), content.size()) == static_cast<ssize_t>(content.size()));
    REQUIRE(fchmod(fd, mode) == 0);
    close(fd);
  }
  ~ScratchFile() { unlink(path.c_str()); }
  std::string path = "/tmp/starling-token-XXXXXX";
};

std::string fault(const ScratchFile& file) {
  const auto token = read_token_file(file.path);
  REQUIRE_FALSE(token.has_value());
  CHECK(token.error().starts_with(file.path));
  CHECK(token.error().find('\n') == std::string::npos);
  return token.error();
}

const std::string good = "0123456789abcdef";

}  // namespace

TEST_SUITE("admin.token_file") {
  TEST_CASE("one line, with or without its end") {
    for (const char* end : {"", "\n", "\r\n"}) {
      const ScratchFile file(good + end);
      CHECK(read_token_file(file.path).value_or("") == good);
    }
    const ScratchFile grouped(good, 0640);
    CHECK(read_token_file(grouped.path).has_value());
  }

  TEST_CASE("a byte order mark and leading blanks are no part of the token") {
    for (const char* start : {"\xEF\xBB\xBF", " \t\r\n"}) {
      const ScratchFile file(start + good);
      CHECK(read_token_file(file.path).value_or("") == good);
    }
    CHECK(contains(fault(ScratchFile("\xFF\xFE" + good)), "found UTF-16 (save the file as UTF-8)"));
  }

  TEST_CASE("an invalid token is refused, with what was expected and found") {
    CHECK(contains(fault(ScratchFile("")), "found 0 bytes"));
    CHECK(contains(fault(ScratchFile(good.substr(1) + "\n")), "found 15 bytes"));
    CHECK(contains(fault(ScratchFile(good + "\n" + good)), "one line"));
    CHECK(contains(fault(ScratchFile(good + " x")), "one line"));
    CHECK(contains(fault(ScratchFile(std::string(token_bytes_max + 1, 'x'))), "one line"));
    const ScratchFile longest(std::string(token_bytes_max, 'x') + "\r\n");
    CHECK(read_token_file(longest.path).has_value());
  }

  TEST_CASE("a file that every user can read is refused") {
    CHECK(contains(fault(ScratchFile(good, 0644)), "found mode 0644; run `chmod o-rwx` on it"));
  }

  TEST_CASE("what cannot be read is an error") {
    CHECK(contains(read_token_file("/nonexistent/token").error(),
                   "/nonexistent/token: cannot read it: No such"));
    CHECK(contains(read_token_file("/tmp").error(), "no regular file"));
  }
}

}  // namespace starling::admin
