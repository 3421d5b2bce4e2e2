/// Whether a call comes from the right thread and the right process.
#include "embed/caller_check.hpp"

#include <doctest/doctest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <thread>

namespace starling::embed {
namespace {

bool is_on_thread_elsewhere(CallerCheck& caller) {
  bool answer = false;
  std::thread([&] { answer = caller.is_on_thread(); }).join();
  return answer;
}

}  // namespace

TEST_SUITE("embed.caller_check") {
  TEST_CASE("once the loop has run, only its thread is right") {
    CallerCheck caller;
    CHECK(caller.is_on_thread());
    caller.on_loop();
    CHECK(caller.is_on_thread());
    CHECK_FALSE(is_on_thread_elsewhere(caller));
    CHECK(caller.is_on_thread());
  }

  TEST_CASE("before that, it may move to another thread once") {
    CallerCheck caller;
    std::thread([&] {
      CHECK(caller.is_on_thread());
      CHECK(caller.is_on_thread());
    }).join();
    CHECK_FALSE(caller.is_on_thread());
  }

  TEST_CASE("the loop decides which thread is right") {
    CallerCheck caller;
    std::thread([&] { caller.on_loop(); }).join();
    CHECK_FALSE(caller.is_on_thread());
    caller.on_loop();
    CHECK(caller.is_on_thread());
  }

  TEST_CASE("a forked child is noticed, and what it creates is its own") {
    CallerCheck before;
    const pid_t child = fork();
    if (child == 0) {
      const CallerCheck after;
      _exit(before.is_forked() && !after.is_forked() && before.is_on_thread() ? 7 : 1);
    }
    int status = 0;
    REQUIRE(waitpid(child, &status, 0) == child);
    CHECK(WEXITSTATUS(status) == 7);
    CHECK_FALSE(before.is_forked());
  }
}

}  // namespace starling::embed
