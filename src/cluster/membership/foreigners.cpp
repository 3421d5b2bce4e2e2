#include "membership/foreigners.hpp"

#include <algorithm>

namespace starling {

bool Foreigners::lets_in(Candidate& from, const wire::Heartbeat& heartbeat, bool is_proven, Instant now,
                         Census& census) const {
  Foreigner& foreigner = from.foreigner;
  const bool is_foreign = own_.is_foreign(heartbeat.installation) && peers_.find(heartbeat.sender) == nullptr;
  if (const std::uint64_t installation = is_foreign ? heartbeat.installation : 0;
      installation != foreigner.installation) {
    census.invalidate_if(foreigner.has_answered);
    foreigner = {.installation = installation, .since = now};
  }
  if (!is_foreign) return true;
  foreigner.welcome = is_proven ? heartbeat.welcome : wire::Welcome::none;
  if (accepts(from, now)) return true;
  if (is_proven) {
    census.invalidate_if(!foreigner.has_answered);
    foreigner.has_answered = true;
    from.proven = from.suggested = false;  // it is greeted only while DNS or a peer names it
  }
  return false;
}

bool Foreigners::accepts(const Candidate& at, Instant now) const {
  return own_.accepts(at, peers_.census().counts().lists_self, now) ||
         std::any_of(peers_.all().begin(), peers_.all().end(), [&](const auto& item) {
           return item.second.live() && item.second.installation == at.foreigner.installation;
         });
}

wire::Welcome Foreigners::welcome_for(const Candidate& to, Instant now) const {
  if (const Peer* peer = peers_.find(to.origin))
    return own_.is_foreign(peer->installation) ? wire::Welcome::accepted : wire::Welcome::none;
  if (to.foreigner.installation == 0) return wire::Welcome::none;
  if (accepts(to, now)) return wire::Welcome::accepted;
  return to.in_dns && peers_.census().counts().lists_self ? wire::Welcome::listed : wire::Welcome::none;
}

bool Foreigners::relents(Candidate& at, Instant now) const {
  if (!at.foreigner.has_answered || !accepts(at, now)) return false;
  at.foreigner.has_answered = false;  // from now on it is missed
  at.next_heartbeat = now;
  at.unanswered_count = 0;
  return true;
}

}  // namespace starling
