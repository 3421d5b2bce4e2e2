/// Tells peers at which addresses no node runs, and takes over what they tell (`absence.hpp`).
#pragma once

#include <cstdint>
#include <vector>

#include "base/time.hpp"
#include "membership/address_book.hpp"
#include "membership/peer.hpp"
#include "wire/messages.hpp"

namespace starling {

class Vacancies {
 public:
  explicit Vacancies(std::uint64_t installation) : installation_(installation) {}

  void clear() { list_.clear(); }
  /// Lists the address if it is vacant. `peer`: the last node there, or null.
  void consider(const Endpoint& at, const Candidate& candidate, const Peer* peer);
  /// Each recipient gets all vacancies in turn, by `out.number`.
  void compose(wire::Heartbeat& out) const;
  /// Takes over the vacancies in a peer's heartbeat. True if one of them is news.
  static bool take(const wire::Heartbeat& heartbeat, AddressBook& addresses, Instant now);

 private:
  std::uint64_t installation_;
  std::vector<wire::Vacancy> list_;
};

}  // namespace starling
