#include "io/loop.hpp"

#include <ctime>

#include "base/check.hpp"

namespace starling {
namespace {

Duration read_clock(clockid_t clock) {
  std::timespec time{};
  clock_gettime(clock, &time);
  return std::chrono::seconds(time.tv_sec) + Duration(time.tv_nsec);
}

}  // namespace

Loop::Loop() {
  STARLING_CHECK(uv_loop_init(loop_) == 0);
  STARLING_CHECK(uv_loop_configure(loop_, UV_METRICS_IDLE_TIME) == 0);
}

Loop::~Loop() {
  if (loop_ != &own_) return;
  uv_run(loop_, UV_RUN_DEFAULT);
  STARLING_CHECK(uv_loop_close(loop_) == 0);
}

void Loop::run() {
  uv_run(loop_, UV_RUN_DEFAULT);
}

void Loop::stop() {
  uv_stop(loop_);
}

bool Loop::finish(Duration patience) {
  const Instant deadline = now() + patience;
  while (uv_run(loop_, UV_RUN_NOWAIT) != 0) {
    if (now() >= deadline) return false;
    uv_sleep(1);
  }
  return true;
}

Duration Loop::cpu() {
  return read_clock(CLOCK_THREAD_CPUTIME_ID);
}

Duration Loop::suspended() {
  return read_clock(CLOCK_BOOTTIME) - read_clock(CLOCK_MONOTONIC);
}

Instant Loop::now() {
  return Instant(Duration(static_cast<std::int64_t>(uv_hrtime())));
}

WallTime Loop::wall() {
  uv_timeval64_t time{};
  uv_gettimeofday(&time);
  return WallTime(WallClock::duration(time.tv_sec * 1000 + time.tv_usec / 1000));
}

}  // namespace starling
