/// Handles that somebody else closes: their memory is freed once, and not before libuv has finished with
/// them.
#include "io/after_closing.hpp"

#include <doctest/doctest.h>

#include <memory>

#include "io/handle.hpp"

namespace starling {
namespace {

struct RawLoop {
  uv_loop_t loop{};
  RawLoop() { REQUIRE(uv_loop_init(&loop) == 0); }
  ~RawLoop() {
    uv_run(&loop, UV_RUN_DEFAULT);
    CHECK(uv_loop_close(&loop) == 0);
  }
};

Handle<uv_timer_t> timer_in(uv_loop_t& loop) {
  auto timer = std::make_unique<uv_timer_t>();
  REQUIRE(uv_timer_init(&loop, timer.get()) == 0);
  return adopt(std::move(timer), nullptr);
}

}  // namespace

TEST_SUITE("io.after_closing") {
  TEST_CASE("a handle is closed when its close callback runs, and not before") {
    RawLoop raw;
    for (const bool is_referenced : {true, false}) {
      uv_timer_t timer;
      uv_timer_init(&raw.loop, &timer);
      auto* handle = reinterpret_cast<uv_handle_t*>(&timer);
      if (!is_referenced) uv_unref(handle);
      CHECK_FALSE(is_closed(*handle));
      bool seen = false;
      timer.data = &seen;
      uv_close(handle, [](uv_handle_t* closed) { *static_cast<bool*>(closed->data) = is_closed(*closed); });
      CHECK_FALSE(is_closed(*handle));
      uv_run(&raw.loop, UV_RUN_DEFAULT);
      CHECK(seen);
      CHECK(is_closed(*handle));
    }
  }

  TEST_CASE("the call comes after all close callbacks, also of handles that were closed before") {
    RawLoop raw;
    uv_timer_t timers[3];
    int closed = 0;
    for (uv_timer_t& timer : timers) {
      uv_timer_init(&raw.loop, &timer);
      timer.data = &closed;
      uv_close(reinterpret_cast<uv_handle_t*>(&timer),
               [](uv_handle_t* handle) { ++*static_cast<int*>(handle->data); });
    }
    after_closing(&raw.loop, &closed, [](void* count) {
      CHECK(*static_cast<int*>(count) == 3);
      *static_cast<int*>(count) = -1;
    });
    CHECK(closed == 0);
    uv_run(&raw.loop, UV_RUN_DEFAULT);
    CHECK(closed == -1);
  }

  TEST_CASE("a handle that somebody else closes is freed while it closes, afterwards, and after its loop") {
    auto raw = std::make_unique<RawLoop>();
    int closed = 0;
    raw->loop.data = &closed;
    const auto count = [](uv_handle_t* handle) { ++*static_cast<int*>(handle->loop->data); };
    Handle<uv_timer_t> handles[] = {timer_in(raw->loop), timer_in(raw->loop), timer_in(raw->loop)};
    for (auto& handle : handles) uv_close(reinterpret_cast<uv_handle_t*>(handle.get()), count);
    handles[0].reset();
    CHECK(closed == 0);
    uv_run(&raw->loop, UV_RUN_DEFAULT);
    CHECK(closed == 3);
    handles[1].reset();
    raw.reset();
    handles[2].reset();
  }
}

}  // namespace starling
