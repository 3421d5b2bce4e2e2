#include "io/after_closing.hpp"

#include <memory>
#include <utility>

#include "base/check.hpp"

namespace starling {
namespace {

/// The extra handle. It deletes itself in its last close callback.
struct ClosingEcho {
  uv_timer_t handle{};
  void* context = nullptr;
  void (*then)(void*) = nullptr;
  bool is_second = false;

  /// Opens a timer that is never started, and closes it. Only its close callback matters.
  void close(uv_loop_t* loop) {
    STARLING_CHECK(uv_timer_init(loop, &handle) == 0);
    handle.data = this;
    uv_close(reinterpret_cast<uv_handle_t*>(&handle),
             [](uv_handle_t* closed) { static_cast<ClosingEcho*>(closed->data)->on_closed(); });
  }

  void on_closed() {
    if (!std::exchange(is_second, true)) return close(handle.loop);
    const std::unique_ptr<ClosingEcho> self(this);
    then(context);
  }
};

}  // namespace

void after_closing(uv_loop_t* loop, void* context, void (*then)(void* context)) noexcept {
  auto echo = std::make_unique<ClosingEcho>();
  echo->context = context;
  echo->then = then;
  echo.release()->close(loop);  // `on_closed` deletes it
}

}  // namespace starling
