/// Calls a function from the loop at an interval, for as long as this object lives.
#pragma once

#include <uv.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <utility>

#include "io/handle.hpp"
#include "io/loop.hpp"

namespace starling {

class Ticker {
 public:
  Ticker(Loop& loop, std::chrono::milliseconds interval, std::function<void()> tick)
      : tick_(std::move(tick)) {
    timer_ = make_handle(uv_timer_init, loop.get(), this);
    const auto on_timer = [](uv_timer_t* handle) {
      if (auto* self = static_cast<Ticker*>(handle->data)) self->tick_();
    };
    const auto ms = static_cast<std::uint64_t>(interval.count());
    uv_timer_start(timer_.get(), on_timer, ms, ms);
  }
  Ticker(const Ticker&) = delete;
  Ticker& operator=(const Ticker&) = delete;

 private:
  std::function<void()> tick_;
  Handle<uv_timer_t> timer_;
};

}  // namespace starling
