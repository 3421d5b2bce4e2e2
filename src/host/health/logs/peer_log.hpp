/// Logs each state change of a peer (alive, suspect, dead, left), with a bound on the number of lines.
///
/// A peer that changes state all the time (a bad link, a container that crashes in a loop) would fill the
/// log. So each address has a few lines per minute. Further changes are counted, and logged as one line at
/// the end of the minute. Peers are identified by address, because each run of a node has a new origin. When
/// many peers change at once, as at the start of a cluster, each has its lines.
///
/// Sans-IO: the caller passes the time, and calls `tend` regularly.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "base/endpoint.hpp"
#include "base/time.hpp"
#include "log/log.hpp"

namespace starling {

class PeerLog {
 public:
  static constexpr Duration minute = std::chrono::minutes(1);
  static constexpr std::size_t lines_per_address_max = 6;  ///< per minute
  static constexpr std::size_t addresses_max = 1'024;      ///< with lines of their own, per minute
  static constexpr std::size_t summed_max =
      16;  ///< addresses with a line of their own at the end of a minute

  struct Change {
    LogLevel level = LogLevel::info;
    std::string_view what;  ///< static text
    std::string_view name;
    std::string origin;
    Endpoint address;
  };

  explicit PeerLog(Log log) : log_(std::move(log)) {}

  void say(const Change& change, Instant now);
  void tend(Instant now);

 private:
  struct Row {
    std::size_t lines = 0;
    std::uint64_t unsaid = 0;
    std::string_view last;  ///< the last change that was not logged
    std::string name;
  };

  void tell_sums();

  Log log_;
  std::map<Endpoint, Row> rows_;  ///< of this minute
  std::uint64_t unlogged_of_others_ = 0;
  Instant minute_ends_{};
};

}  // namespace starling
