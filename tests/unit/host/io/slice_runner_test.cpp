#include "io/slice_runner.hpp"

#include <doctest/doctest.h>

#include <string>

namespace starling {
namespace {

/// Writes its letter in each of its three slices. The job with the letter `z` then stops the loop.
struct LetterJob final : SlicedJob {
  Loop& loop;
  std::string& written;
  char letter;
  int slices_left = 3;

  LetterJob(Loop& on, std::string& out, char own) : loop(on), written(out), letter(own) {}
  bool work(Slice& /*slice*/) override {
    written += letter;
    if (--slices_left == 0 && letter == 'z') loop.stop();
    return slices_left == 0;
  }
};

}  // namespace

TEST_SUITE("io.slice_runner") {
  TEST_CASE("jobs run one after the other, and one that was destroyed is skipped") {
    Loop loop;
    SliceRunner runner(loop);
    std::string written;
    const auto first = std::make_shared<LetterJob>(loop, written, 'a');
    const auto last = std::make_shared<LetterJob>(loop, written, 'z');
    CHECK(runner.add(first));
    CHECK(runner.add(std::make_shared<LetterJob>(loop, written, 'b')));
    CHECK(runner.add(last));
    loop.run();
    CHECK(written == "aaazzz");
  }

  TEST_CASE("the number of waiting jobs is bounded") {
    Loop loop;
    SliceRunner runner(loop);
    for (std::size_t i = 0; i < SliceRunner::jobs_max; ++i) REQUIRE(runner.add({}));
    CHECK_FALSE(runner.add({}));
  }
}

}  // namespace starling
