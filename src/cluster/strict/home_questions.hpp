/// The questions of one short claim (`homes.hpp`), and the totals that the homes have answered.
#pragma once

#include <absl/container/inlined_vector.h>

#include <span>

#include "strict/claim_sender.hpp"
#include "strict/homes.hpp"

namespace starling {

class HomeQuestions {
 public:
  /// With `view`, a full datagram has room for one stake less.
  static constexpr std::size_t stakes_max = wire::stakes_per_claim_max - 1;

  /// Call for each want of the claim, in their order. `home`: as `Homes::home_of`.
  void add(const wire::Stake& stake, std::size_t home);
  /// Instead of `add`, if this node is the home and has answered itself.
  void add_answered(const wire::Ceiling& total) { totals_.push_back(total); }

  /// From then on, homes that have not answered count as refusing.
  void set_deadline(Instant deadline) { deadline_ = deadline; }

  /// Sends `question` to each home that has not answered, with its stakes. Returns how many answers are owed.
  std::size_t ask(wire::Claim question, bool is_repeated, ClaimSender& sender, Instant now, Effects& effects);
  /// False if the answer was not owed.
  bool take(const wire::Claim& answer, std::size_t voter);

  /// For the want at this position. A silent home refuses.
  const wire::Ceiling& total(std::size_t want) const { return totals_[want]; }

 private:
  /// One datagram. Its position is its `part`.
  struct Part {
    std::size_t home = 0;
    absl::InlinedVector<wire::Stake, 1> stakes;
    absl::InlinedVector<std::size_t, 1> wants;  // the position of each stake's want
    bool is_owed = true;
  };

  Instant deadline_ = never;
  absl::InlinedVector<Part, 1> parts_;
  absl::InlinedVector<wire::Ceiling, 1> totals_;  // for each want
};

}  // namespace starling
