/// Notifies the service manager (systemd) that the node is ready, reloading, stopping or still alive.
///
/// Each notification is a datagram to the Unix socket in NOTIFY_SOCKET; without that variable nothing is
/// sent. Source: sd_notify(3), whose protocol is stable and needs no library.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace starling {

class ServiceManager {
 public:
  /// `environment` returns the value of a variable, or null if it is not set. `own_pid` is compared with
  /// WATCHDOG_PID, which may name another process.
  ServiceManager(const std::function<const char*(const char*)>& environment, long own_pid);

  bool is_there() const { return !socket_.empty(); }
  /// How often to send WATCHDOG=1: half the time after which the manager kills the process. Unset if it
  /// expects none.
  std::optional<std::chrono::milliseconds> sign_of_life_every() const { return sign_of_life_every_; }

  /// Sends `state`, such as "READY=1"; several assignments are separated by line ends. Never blocks. Returns
  /// false if the message could not be sent.
  bool tell(std::string_view state) const;

 private:
  /// A path, or '@' and a name in Linux's abstract namespace; empty: there is no service manager.
  std::string socket_;
  std::optional<std::chrono::milliseconds> sign_of_life_every_;
};

}  // namespace starling
