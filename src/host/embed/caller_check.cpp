#include "embed/caller_check.hpp"

#include <cstdio>
#include <cstdlib>

#include "base/check.hpp"

namespace starling::embed {

std::atomic<unsigned> CallerCheck::forks{0};

CallerCheck::CallerCheck() {
  static const int registered =
      pthread_atfork(nullptr, nullptr, [] { forks.fetch_add(1, std::memory_order_relaxed); });
  STARLING_CHECK(registered == 0);  // fails only without memory
  forks_at_start_ = forks.load(std::memory_order_relaxed);
}

void end_after_call_on_other_thread(const char* function) {
  std::fprintf(
      stderr,
      "starling: %s was called on another thread than the one that runs the node's loop. A node has no "
      "locks: call it on that thread (uv_async_send reaches it), or give each thread a loop and a node "
      "of its own\n",
      function);
  std::abort();
}

}  // namespace starling::embed
