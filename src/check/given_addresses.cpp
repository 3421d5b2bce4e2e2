#include "check/given_addresses.hpp"

#include <algorithm>

#include "frontend/trimmed.hpp"

namespace starling::check {
namespace {

bool lists_address(std::string_view keys, std::string_view key) {
  while (!keys.empty()) {
    const std::string_view first = keys.substr(0, keys.find(','));
    if (trimmed(first) == key) return true;
    keys.remove_prefix(std::min(first.size() + 1, keys.size()));
  }
  return false;
}

}  // namespace

void GivenAddresses::assign(Entry& entry, const Address& address) {
  if (used_count_ == texts_.size()) texts_.emplace_back(0, prefixes_);
  const ClientAddress::Client client = texts_[used_count_++].client_of(address);
  entry.value = client.address;
  entry.counted_as = client.counted_as;
}

void GivenAddresses::assign_listed(const http::RequestView& request, std::span<Entry> entries) {
  clear();
  const http::Header* listed = request.find("starling-address");
  if (listed == nullptr) return;
  for (Entry& entry : entries)
    if (lists_address(listed->value, entry.key))
      if (const auto address = Address::parse(entry.value)) assign(entry, *address);
}

}  // namespace starling::check
