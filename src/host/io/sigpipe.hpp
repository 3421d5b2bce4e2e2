/// Ignores SIGPIPE, so that a client that closes its connection does not end the process.
#pragma once

namespace starling {

/// A write to a connection that the other side has reset raises SIGPIPE, which ends the process by default;
/// libuv does not block the signal. After this call the write fails with EPIPE instead. A signal handler that
/// is already installed stays.
void ignore_sigpipe();

}  // namespace starling
