#include "node/waiting_clients.hpp"

namespace starling {

void WaitingClients::withdraw(std::uint64_t waiting, Engine& engine) {
  engine.withdraw(waiting);
  // Not `erase`: the destructor of a callback may withdraw another request.
  const auto gone = clients_.extract(waiting);
}

void WaitingClients::deliver(Engine& engine, Instant now, const Observe& observe) {
  while (const auto late = engine.take_decided()) {
    const auto client = clients_.extract(late->number());
    if (observe) observe(*late, client && client.mapped().is_by_hand);
    if (client && client.mapped().on_decided)
      client.mapped().on_decided(late->request(), late->decision());
    else if (!late->decision().lease.empty())  // nobody else will end this call
      engine.decide({.lease = late->decision().lease, .is_report = true}, now, late->at());
  }
}

void WaitingClients::deny_all(Engine& engine) {
  while (!clients_.empty()) {
    const auto client = clients_.extract(clients_.begin());
    engine.withdraw(client.key());
    if (client.mapped().on_decided) client.mapped().on_decided({}, {.allowed = false, .limits = {}});
  }
}

}  // namespace starling
