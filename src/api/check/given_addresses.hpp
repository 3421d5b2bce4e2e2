/// Counts an address that a gateway names like one that the node finds itself (`client_address.hpp`): in one
/// spelling, and by its network. Otherwise an IPv6 client has a fresh limit for each of its addresses.
#pragma once

#include <cstddef>
#include <deque>
#include <span>

#include "check/client_address.hpp"
#include "starling/request.hpp"

namespace starling::check {

class GivenAddresses {
 public:
  explicit GivenAddresses(ClientPrefixes prefixes) : prefixes_(prefixes) {}

  /// Begins a request. The texts of the last one become invalid.
  void clear() { used_count_ = 0; }
  void assign(Entry& entry, const Address& address);
  /// Begins a request, and treats the entries whose keys its header Starling-Address lists.
  void assign_listed(const http::RequestView& request, std::span<Entry> entries);

 private:
  ClientPrefixes prefixes_;
  std::deque<ClientAddress> texts_;
  std::size_t used_count_ = 0;
};

}  // namespace starling::check
