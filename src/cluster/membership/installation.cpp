#include "membership/installation.hpp"

#include <algorithm>

#include "membership/address_book.hpp"

namespace starling {
namespace {

/// Longer than peers report a node that was killed.
constexpr Duration introduction_is_meant_after = std::chrono::seconds(4);
/// Time for peers to tell a new node whose address it was.
constexpr Duration peers_have_told_after = std::chrono::milliseconds(500);

}  // namespace

bool Installation::accepts(const Candidate& at, bool lists_self, Instant now) const {
  const Foreigner& other = at.foreigner;
  if (other.welcome == wire::Welcome::accepted) return true;
  if (at.suggested_at - other.since >= introduction_is_meant_after) return true;
  if (!at.in_dns) return false;
  if (now - std::max(other.since, at.listed_since) >= listing_is_meant_after) return true;
  const bool is_used_again = at.holder != 0 && at.holder != other.installation;
  if (is_used_again || now - other.since < peers_have_told_after) return false;
  if (lists_others) return true;
  // A Service selects pods of its own namespace. Of two answers that each list both nodes, one is newer than
  // both nodes.
  const bool shares_namespace = id >> 32 == other.installation >> 32;
  return lists_self && (shares_namespace || other.welcome == wire::Welcome::listed);
}

}  // namespace starling
