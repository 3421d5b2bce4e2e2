/// Directories that are deleted and made anew. Looks without an event are an hour apart, so whatever is
/// noticed was noticed by its event. What the watcher does for rules and keys is in the tests of theirs.
#include "config/disk_watcher.hpp"

#include <doctest/doctest.h>

#include <fstream>
#include <iterator>

#include "scratch_directory.hpp"

namespace starling {
namespace {

namespace fs = std::filesystem;
using namespace std::chrono_literals;

/// Knows the text of a file as it was at the last look.
class TextWatcher final : private DiskWatcher::Listener {
 public:
  explicit TextWatcher(fs::path file) : file_(std::move(file)) {
    auto waker = std::make_unique<uv_timer_t>();
    uv_timer_init(loop_.get(), waker.get());
    waker_ = adopt(std::move(waker), this);
    uv_timer_start(
        waker_.get(), [](uv_timer_t*) {}, 2, 2);
    watcher_.look(true);
  }

  bool await(std::string_view text) {
    const Instant deadline = Loop::now() + 30s;
    while (text_ != text && Loop::now() < deadline) uv_run(loop_.get(), UV_RUN_ONCE);
    return text_ == text;
  }
  /// Until nothing is under way: a look, or an event that has not settled.
  void settle() {
    for (int quiet = 0; quiet < 20; ++quiet) uv_run(loop_.get(), UV_RUN_ONCE);
  }

  int looks_count() const { return looks_count_; }

 private:
  struct Text final : DiskWatcher::Look {
    void run(bool) override {
      std::ifstream in(file);
      text.assign(std::istreambuf_iterator<char>(in), {});
    }
    fs::path file;
    std::string text;
  };

  std::unique_ptr<DiskWatcher::Look> next_look() override {
    ++looks_count_;
    auto look = std::make_unique<Text>();
    look->file = file_;
    return look;
  }
  void remember(DiskWatcher::Look& look) override { text_ = static_cast<Text&>(look).text; }
  void tell(DiskWatcher::Look&, bool) override {}
  void on_watch_lost(const std::string&, std::chrono::milliseconds) override {}
  bool concerns(std::string_view name) const override { return name == file_.filename().string(); }

  const fs::path file_;
  std::string text_;
  int looks_count_ = 0;
  Loop loop_;
  Handle<uv_timer_t> waker_;
  DiskWatcher watcher_{loop_,
                       {.path = file_.string(),
                        .settle = 5ms,
                        .settle_max = 50ms,
                        .look_every = 1h,
                        .look_every_without_events = 10ms},
                       *this};
};

TEST_SUITE("config.disk_watcher") {
  TEST_CASE("after a directory was deleted and made anew at once, changes in it still raise events") {
    const ScratchDirectory scratch;
    const fs::path folder = scratch / "config";
    fs::create_directory(folder);
    write(folder / "rules.yaml", "0");
    TextWatcher watcher(folder / "rules.yaml");
    REQUIRE(watcher.await("0"));
    watcher.settle();
    for (int round = 1; round < 5; ++round) {  // most file systems give the new directory the old one's inode
      fs::remove_all(folder);
      fs::create_directory(folder);
      write(folder / "rules.yaml", "made anew " + std::to_string(round));
      REQUIRE(watcher.await("made anew " + std::to_string(round)));
      watcher.settle();
      write(folder / "rules.yaml", "changed " + std::to_string(round));
      REQUIRE(watcher.await("changed " + std::to_string(round)));
      watcher.settle();
    }
  }

  TEST_CASE("a directory whose own mode changes is looked at, and then left in peace") {
    const ScratchDirectory scratch;
    write(scratch / "rules.yaml", "0");
    TextWatcher watcher(scratch / "rules.yaml");
    REQUIRE(watcher.await("0"));
    watcher.settle();
    const int before = watcher.looks_count();
    fs::permissions(scratch.text(), fs::perms::owner_all);
    fs::permissions(scratch.text(), fs::perms::owner_all | fs::perms::group_read);
    for (int i = 0; i < 10; ++i) watcher.settle();
    CHECK(watcher.looks_count() > before);
    CHECK(watcher.looks_count() <= before + 6);
    write(scratch / "rules.yaml", "1");
    CHECK(watcher.await("1"));
  }
}

}  // namespace
}  // namespace starling
