/// Unique ownership of libuv handles.
///
/// Initialise the handle in a plain `unique_ptr` and pass it to `adopt` on success. Destroying a `Handle`
/// closes it; the close callback frees the memory later, from the loop. `data` is set to null at once, so a
/// callback that still runs does not reach a destroyed owner.
///
/// A program that embeds a node may close the handles itself: many libuv programs end with `uv_walk` and
/// `uv_close` on everything. libuv then calls the program's close callback or none, and only the memory is
/// left for us to free: at once if libuv has finished with the handle, else from the loop (`after_closing`).
#pragma once

#include <uv.h>

#include <memory>

#include "base/check.hpp"
#include "io/after_closing.hpp"

namespace starling {

template <class H>
bool is_closing(const H* handle) {
  return uv_is_closing(reinterpret_cast<const uv_handle_t*>(handle)) != 0;
}

struct CloseDeleter {
  template <class H>
  void operator()(H* handle) const noexcept {
    auto* base = reinterpret_cast<uv_handle_t*>(handle);
    base->data = nullptr;
    if (!is_closing(handle))
      uv_close(base, [](uv_handle_t* closed) { delete reinterpret_cast<H*>(closed); });
    else if (is_closed(*base))
      delete handle;  // without a look at the loop, which may be gone too
    else
      after_closing(base->loop, handle, [](void* closed) { delete static_cast<H*>(closed); });
  }
};

template <class H>
using Handle = std::unique_ptr<H, CloseDeleter>;

/// Takes ownership of a handle after `uv_*_init` has succeeded.
template <class H>
Handle<H> adopt(std::unique_ptr<H> initialised, void* owner) {
  initialised->data = owner;
  return Handle<H>(initialised.release());
}

/// For a handle whose `init` cannot fail, such as a timer.
template <class H>
Handle<H> make_handle(int (*init)(uv_loop_t*, H*), uv_loop_t* loop, void* owner) {
  auto handle = std::make_unique<H>();
  STARLING_CHECK(init(loop, handle.get()) == 0);
  return adopt(std::move(handle), owner);
}

/// A callback for libuv that calls `method` of the handle's owner, unless that is destroyed.
template <auto method, class H>
void call_owner(H* handle) {
  const auto call = [&]<class Owner>(void (Owner::*)()) { (static_cast<Owner*>(handle->data)->*method)(); };
  if (handle->data != nullptr) call(method);
}

}  // namespace starling
