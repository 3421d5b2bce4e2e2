/// Counts what the engine has decided and received, for the status and the metrics.
#pragma once

#include "base/result.hpp"
#include "engine/view.hpp"
#include "limiter/limiter.hpp"

namespace starling {

class EngineTallies {
 public:
  void on_decision(const Request& request, const Decision& decision) {
    // A report is no request, so it counts only where it has exceeded a limit.
    if (!only_reports(request)) {
      ++(decision.allowed ? counts_.allowed : decision.exceeded ? counts_.exceeded : counts_.denied);
      if (decision.learned) ++counts_.learned;
    } else if (decision.exceeded) {
      ++counts_.exceeded;
    }
    if (decision.truncated) ++counts_.truncated;

    for (const LimitStatus& status : decision.limits) {
      if (!status.counted) ++counts_.uncounted;
      if (status.denial == Denial::full) ++counts_.counters_refused;
    }
  }

  /// `kind`: an error if the datagram's header was refused.
  void on_datagram(const Result<wire::Kind>& kind, std::size_t bytes_count, const Result<void>& outcome) {
    ++counts_.datagrams_received;
    if (kind) {
      KindTraffic& traffic = counts_.received_by_kind[wire::index_of(*kind)];
      ++traffic.packets;
      traffic.bytes += bytes_count;
    }

    if (outcome) {
      ++counts_.datagrams_accepted;
      return;
    }
    ++counts_.dropped[static_cast<std::size_t>(outcome.error().code)];
    if (outcome.error().code == ErrorCode::table_full && kind != wire::Kind::overrides)
      ++datagrams_without_space_;
  }

  /// Only the fields that this class counts are set.
  const EngineCounts& counts() const { return counts_; }
  /// How often a request or a datagram has met a full table. That of overrides has messages of its own.
  std::uint64_t full_table_count() const {
    return counts_.uncounted + counts_.counters_refused + datagrams_without_space_;
  }

 private:
  EngineCounts counts_;
  std::uint64_t datagrams_without_space_ = 0;
};

}  // namespace starling
