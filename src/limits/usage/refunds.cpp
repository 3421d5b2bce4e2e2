#include "usage/refunds.hpp"

#include "rules/rules.hpp"

namespace starling {

static_assert(Refunds::given_back_max + limit_requests_max < component_hits_max);

std::shared_ptr<Refunds::Waiting> Refunds::wait(const Waiting& refund) {
  if (waiting_.size() == waiting_max) {
    unwatch(*waiting_.front());
    waiting_.pop_front();
  }
  ++awaited_[refund.account.counter.key];
  return waiting_.emplace_back(std::make_shared<Waiting>(refund));
}

void Refunds::sweep(Instant now) {
  std::erase_if(waiting_, [&](const std::shared_ptr<Waiting>& refund) {
    const bool is_done = refund->hits == 0 || refund->until <= now;
    if (is_done) unwatch(*refund);
    return is_done;
  });
}

void Refunds::unwatch(const Waiting& refund) {
  if (--awaited_[refund.account.counter.key] == 0) awaited_.erase(refund.account.counter.key);
}

}  // namespace starling
