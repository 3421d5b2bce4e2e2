/// Ends the calls whose lease HAProxy has never learned.
///
/// If a client leaves during its check, HAProxy drops the answer, and SPOP cannot tell the agent. So HAProxy
/// puts a random name into the variable of the lease and sends it with the check. The answer overwrites it.
/// If the name appears in the log, the answer was dropped, and the call ends as in `given_leases.hpp`. The
/// log comes by another socket, so it may arrive before the check.
#pragma once

#include <cstddef>
#include <deque>
#include <string>
#include <string_view>
#include <unordered_map>

#include "frontend/check_service.hpp"

namespace starling::spoe {

class NamedCalls {
 public:
  /// About 10,000 usual calls. A check and the log of its client's leaving are moments apart.
  static constexpr std::size_t bytes_max = std::size_t{3} * 1024 * 1024;
  static constexpr std::string_view prefix = "pending:";

  /// `service` must outlive this.
  explicit NamedCalls(CheckService& service) : service_(service) {}

  /// Returns false if the call is over already. Then the views of the service's last decision are invalid.
  bool on_permitted(std::string_view name, std::string_view lease);
  void on_logged(std::string_view name);

 private:
  using Leases = std::unordered_map<std::string, std::string>;

  /// Returns the lease that is known for this name already, or null.
  const std::string* find_or_add(std::string_view name, std::string_view lease);

  CheckService& service_;
  Leases leases_;  ///< by name; empty if the log came first
  std::deque<const Leases::value_type*> oldest_first_;
  std::size_t bytes_ = 0;
};

}  // namespace starling::spoe
