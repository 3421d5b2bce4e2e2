#include "usage/refunds.hpp"

namespace starling {

void Refunds::wait(const Waiting& refund) {
  if (waiting_.size() == waiting_max) waiting_.erase(waiting_.begin());
  waiting_.push_back(refund);
}

}  // namespace starling
