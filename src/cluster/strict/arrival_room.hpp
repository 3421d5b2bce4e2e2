/// Remembers the room that a request has found on its arrival in sliding windows, buckets and `at_once`.
///
/// These limits make new room all the time. Under overload, requests would wait for it until their deadline.
/// So a waiting request is denied as soon as others have taken the room that it has found.
#pragma once

#include <vector>

#include "strict/wants.hpp"

namespace starling {

class ArrivalRoom {
 public:
  /// Such a request is never denied for this reason.
  ArrivalRoom() = default;
  ArrivalRoom(const Needs& needs, const Usage& usage, const CounterTable& counters,
              const ClusterState& around);

  /// The first limit without a proof whose room others have taken; null if there is none.
  AppliedLimit* find_taken(AppliedLimits& applied, const CounterTable& counters) const;

 private:
  /// The room is taken when this counter and that of the next window together exceed `hits_max`.
  struct Bound {
    CounterId counter;
    Hits hits_max = 0;
  };

  bool fits_bucket_on_arrival(const AppliedLimit& limit, Hits later_hits, const CounterTable& counters) const;

  std::vector<Bound> bounds_;
  WallTime arrived_at_;
};

}  // namespace starling
