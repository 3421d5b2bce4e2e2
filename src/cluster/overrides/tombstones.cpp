#include "overrides/tombstones.hpp"

#include <algorithm>

namespace starling {

void Tombstones::count(const std::string& author, const Age& age, Counting counting) {
  adjust(all_, age, counting);

  std::set<Age>& own = by_author_[author];
  if (!own.empty()) ranks_.erase(rank_of(own));
  adjust(own, age, counting);
  if (own.empty())
    by_author_.erase(author);
  else
    ranks_.insert(rank_of(own));
}

std::optional<Tombstones::Place> Tombstones::first_to_go_for(const std::string& author,
                                                             const Age& age) const {
  // This is the rank that the author would have with the new tombstone.
  Rank rank{.count = 1, .oldest = age};
  if (const auto own = by_author_.find(author); own != by_author_.end())
    rank = {.count = own->second.size() + 1, .oldest = std::min(age, *own->second.begin())};

  const Age leaves = std::min(rank, *ranks_.begin()).oldest;
  return leaves == age ? std::nullopt : std::optional(leaves.second);
}

}  // namespace starling
