#include "spoe/named_calls.hpp"

#include "frontend/given_leases.hpp"

namespace starling::spoe {

bool NamedCalls::on_permitted(std::string_view name, std::string_view lease) {
  const std::string* known = find_or_add(name, lease);
  if (known == nullptr || !known->empty()) return true;
  end_abandoned_call(service_, std::string(lease));  // a copy, because the service reuses its buffer
  return false;
}

void NamedCalls::on_logged(std::string_view name) {
  const std::string* lease = find_or_add(name, {});
  if (lease != nullptr && !lease->empty()) end_abandoned_call(service_, *lease);
}

const std::string* NamedCalls::find_or_add(std::string_view name, std::string_view lease) {
  const auto bytes_of = [](const Leases::value_type& call) {
    constexpr std::size_t overhead = 128;
    return overhead + call.first.size() + call.second.size();
  };
  const auto [call, is_new] = leases_.try_emplace(std::string(name), lease);
  if (!is_new) return &call->second;
  oldest_first_.push_back(&*call);
  bytes_ += bytes_of(*call);
  while (bytes_ > bytes_max) {
    const auto oldest = leases_.find(oldest_first_.front()->first);
    oldest_first_.pop_front();
    bytes_ -= bytes_of(*oldest);
    leases_.erase(oldest);
  }
  return nullptr;
}

}  // namespace starling::spoe
