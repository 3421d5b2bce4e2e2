#include "membership/vacancies.hpp"

#include <algorithm>

namespace starling {

void Vacancies::consider(const Endpoint& at, const Candidate& candidate, const Peer* peer) {
  if (candidate.is_own() || (peer != nullptr && peer->live())) return;
  const bool was_ours = candidate.foreigner.has_answered && candidate.holder == installation_;
  if (was_ours || (peer != nullptr ? peer->state == PeerState::left : candidate.absence.has_left()))
    list_.push_back({.at = at, .refuses = false});
  else if (candidate.absence.refuses_this_node())
    list_.push_back({.at = at, .refuses = true});
}

void Vacancies::compose(wire::Heartbeat& out) const {
  const std::size_t first = out.number * wire::vacancies_per_heartbeat_max;
  while (out.vacancies.size() < std::min(list_.size(), wire::vacancies_per_heartbeat_max))
    out.vacancies.push_back(list_[(first + out.vacancies.size()) % list_.size()]);
}

bool Vacancies::take(const wire::Heartbeat& heartbeat, AddressBook& addresses, Instant now) {
  bool is_news = false;
  for (const wire::Vacancy& vacancy : heartbeat.vacancies) {
    Candidate* candidate = addresses.find(vacancy.at);
    if (candidate == nullptr || candidate->is_own()) continue;
    if (!vacancy.refuses && candidate->holder == 0) candidate->holder = heartbeat.installation;
    if (candidate->origin != OriginId{}) continue;  // what this node has heard itself counts more
    is_news = is_news || !(vacancy.refuses ? candidate->absence.refuses() : candidate->absence.has_left());
    if (vacancy.refuses)
      candidate->absence.on_told_refusal(now);
    else
      candidate->absence.on_told_left();
  }
  return is_news;
}

}  // namespace starling
