#include "node/save_waiters.hpp"

#include <doctest/doctest.h>

#include <string>
#include <vector>

namespace starling {
namespace {

struct AnsweredChanges {
  SaveWaiters waiters;
  std::vector<std::string> answers;

  void add(const std::string& change, Instant now = {}) {
    waiters.add(
        [this, change](std::string_view error) { answers.push_back(change + ":" + std::string(error)); },
        now);
  }
};

using Answers = std::vector<std::string>;

}  // namespace

TEST_SUITE("node.save_waiters") {
  TEST_CASE("a pass confirms only the changes from before it began") {
    AnsweredChanges changes;
    changes.add("a");
    changes.add("b");
    changes.waiters.on_pass_begun();
    changes.add("c");
    changes.waiters.on_pass_saved();
    CHECK(changes.answers == Answers{"a:", "b:"});

    changes.waiters.on_pass_begun();
    changes.waiters.on_pass_saved();
    CHECK(changes.answers == Answers{"a:", "b:", "c:"});
    CHECK(changes.waiters.empty());
  }

  TEST_CASE("a change that has timed out does not leave its place in the pass to a later one") {
    AnsweredChanges changes;
    changes.add("a");
    changes.waiters.on_pass_begun();
    const Instant late = Instant{} + SaveWaiters::timeout;
    changes.add("b", late);
    changes.waiters.on_tick(late - std::chrono::milliseconds(1));
    CHECK(changes.answers.empty());

    changes.waiters.on_tick(late);
    changes.waiters.on_pass_saved();
    CHECK(changes.answers == Answers{"a:its file is still being written"});
  }

  TEST_CASE("a failed write is told to all who wait") {
    AnsweredChanges changes;
    changes.add("a");
    changes.waiters.on_pass_begun();
    changes.add("b");
    changes.waiters.on_failure("full");
    CHECK(changes.answers == Answers{"a:full", "b:full"});
  }
}

}  // namespace starling
