/// Chooses which deleted or expired override a full table forgets.
///
/// The author with the most tombstones loses its oldest. So a list or fail2ban, which end thousands of blocks
/// a day, do not make the nodes forget a block that an operator has lifted. Otherwise an old disk could bring
/// that block back.
///
/// The tombstones that stay depend only on which have arrived, not on their order. So all nodes keep the
/// same.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "base/key_counts.hpp"
#include "overrides/hybrid_clock.hpp"

namespace starling {

class Tombstones {
 public:
  using Place = std::uint64_t;
  using Age = std::pair<Stamp, Place>;  ///< the smallest is the oldest

  void count(const std::string& author, const Age& age, Counting counting);
  std::size_t size() const { return all_.size(); }
  bool empty() const { return all_.empty(); }

  // These need at least one tombstone.
  const Age& newest() const { return *all_.rbegin(); }
  /// The one that makes room for an override in force.
  Place first_to_go() const { return ranks_.begin()->oldest.second; }
  /// The one that makes room for another tombstone. Nothing if the new one would itself be the first to go.
  std::optional<Place> first_to_go_for(const std::string& author, const Age& age) const;

 private:
  /// Of an author. The smallest loses a tombstone first.
  struct Rank {
    std::size_t count = 0;
    Age oldest;

    bool operator<(const Rank& other) const {
      return count != other.count ? count > other.count : oldest < other.oldest;
    }
  };
  static Rank rank_of(const std::set<Age>& own) { return {.count = own.size(), .oldest = *own.begin()}; }

  std::set<Age> all_;
  std::map<std::string, std::set<Age>, std::less<>> by_author_;
  std::set<Rank> ranks_;
};

}  // namespace starling
