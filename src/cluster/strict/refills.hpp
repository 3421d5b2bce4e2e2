/// Tops up allowances before they run out, so that most requests need not wait.
///
/// This is only about speed. A refill is an ordinary want that no request waits for.
#pragma once

#include "strict/claim_exchange.hpp"
#include "strict/prover.hpp"

namespace starling {

class Refills {
 public:
  /// Between two claims.
  static constexpr std::size_t planned_max = 20'000;

  /// All references must outlive this.
  Refills(const Usage& usage, const CounterTable& counters, const Allowances& allowances,
          const ClaimExchange& claims, const Homes& homes, const Prover& prover)
      : usage_(usage),
        counters_(counters),
        allowances_(allowances),
        claims_(claims),
        homes_(homes),
        prover_(prover) {}

  /// Call before the allowance is spent. `can_wait`: the caller's next request could wait for a claim.
  void on_admitted(const Want& need, bool can_wait, const ClusterState& around);
  /// The request was denied for lack of a proof. The client's next attempt should find one.
  void on_unproved(const Want& need, const ClusterState& around);

  /// Raises the wants of a new full claim, and adds the planned refills to it. Those beyond `wants_max` are
  /// dropped, and the caller's next request plans them again. Wants that get nothing for later requests may
  /// become `Way::promised`.
  void add_to(Wants& wants, std::size_t wants_max, const ClusterState& around);
  /// True if the caller is so busy that a full claim with a refill is better than asking its home each time.
  bool is_due(const Want& need, const ClusterState& around) const {
    return is_cheaper_than_home(need, amount_after(need, around), around);
  }
  bool empty() const { return planned_.empty(); }

 private:
  Hits amount_after(const Want& need, const ClusterState& around) const;
  bool is_cheaper_than_home(const Want& need, Hits refill, const ClusterState& around) const;
  void plan(const Want& need, Hits hits);

  const Usage& usage_;
  const CounterTable& counters_;
  const Allowances& allowances_;
  const ClaimExchange& claims_;
  const Homes& homes_;
  const Prover& prover_;
  Wants planned_;
};

}  // namespace starling
