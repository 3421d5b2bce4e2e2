/// Waits until libuv has finished closing handles whose close callbacks belong to somebody else.
///
/// libuv runs the close callbacks of one loop iteration in reverse order: that of the handle closed last
/// comes first. If a callback closes another handle, the callback of that one runs in the next iteration. So
/// an extra handle is closed after the others, and once more in its close callback. When the second close
/// callback runs, those of all handles that were closing at the beginning have run.
#pragma once

#include <uv.h>

namespace starling {

/// Calls `then(context)` from the loop, once, when all handles that are closing now are closed.
void after_closing(uv_loop_t* loop, void* context, void (*then)(void* context)) noexcept;

/// True if libuv has finished with the handle: its memory may be freed, and its loop may be gone. libuv has
/// no function for this. The flag has had the same value in all versions of libuv; a unit test watches it.
inline bool is_closed(const uv_handle_t& handle) {
  constexpr unsigned closed = 2;  // UV_HANDLE_CLOSED in libuv's uv-common.h
  return (handle.flags & closed) != 0;
}

}  // namespace starling
