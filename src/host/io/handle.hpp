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

}  // namespace starling
