#include "check/given_addresses.hpp"

#include "base/listed_entries.hpp"

namespace starling::check {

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
  for_each_listed(listed->value, entries, [&](Entry& entry) {
    if (used_count_ == entries.size()) return;  // the list repeats keys
    if (const auto address = Address::parse(entry.value)) assign(entry, *address);
  });
}

}  // namespace starling::check
