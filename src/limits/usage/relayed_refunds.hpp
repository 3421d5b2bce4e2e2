/// Refunds with a lease of format 1, in a cluster with nodes of 0.2.0.
///
/// Such a lease does not say what its check has counted. So the node that gets the refund writes it into a
/// counter, and the lender books it.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <vector>

#include "usage/lease.hpp"
#include "usage/usage.hpp"

namespace starling {

class RelayedRefunds {
 public:
  static constexpr std::size_t charges_max = 100'000;

  explicit RelayedRefunds(const KeyedHash& hash) : hash_(hash) {}

  /// At the lender: remembers what the check has counted. The oldest are forgotten if there are too many.
  void expect(const Lease& lease, Instant now);
  /// At any node. `charged`: the key of the counter; 0: all.
  void send(const Lease& lease, CounterKey charged, Hits hits, WallTime wall, CounterTable& counters,
            Charges& charges);

  /// Call for each count that arrives from a peer.
  void on_joined(CounterKey key, Hits hits) {
    if (!by_key_.empty()) take(key, hits);
  }
  bool has_news() const { return !due_.empty(); }
  void settle(Usage& usage, const ClusterState& around, CounterTable& counters);

 private:
  struct Charged {
    Account account;
    Hits hits = 0;  // 0 once a refund has come
  };
  using ByKey = std::multimap<CounterKey, std::shared_ptr<Charged>>;

  void take(CounterKey key, Hits hits);
  void forget(Instant now);

  const KeyedHash& hash_;
  ByKey by_key_;
  std::deque<std::pair<Instant, ByKey::iterator>> order_;
  std::vector<Charged> due_;
};

}  // namespace starling
