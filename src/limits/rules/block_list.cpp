#include "rules/block_list.hpp"

#include <array>

#include "rules/matching.hpp"

namespace starling {
namespace {

/// /16 and /8 of IPv4, and /32 and /16 of IPv6.
constexpr std::array<std::uint8_t, 4> region_bits{112, 104, 32, 16};

std::optional<Network> region_of(const Matcher& matcher) {
  for (const std::uint8_t bits : region_bits)
    if (const auto region = matcher.network ? matcher.network->widened(bits) : std::nullopt) return region;
  return std::nullopt;
}

void count_in(MatchIndex& index, std::span<const Matcher> match, std::uint32_t id, Counting counting) {
  if (counting == Counting::in)
    index.add(match, id);
  else
    index.remove(match);
}

}  // namespace

void BlockList::count(const RuntimeOverride& block, std::uint32_t id, Counting counting) {
  if (block.match.empty()) {
    const auto held = principals_.try_emplace(id, Matcher{.key = {}, .text = block.principal}).first;
    count_in(by_principal_, std::span(&held->second, 1), id, counting);
    if (counting == Counting::out) principals_.erase(held);
    return;
  }
  const auto region = region_of(block.match.front());
  if (!region) return count_in(others_, block.match, id, counting);
  adjust(region_keys_, block.match.front().key, counting);
  count_in(by_region_[*region], block.match, id, counting);
  if (by_region_[*region].empty()) by_region_.erase(*region);
}

void BlockList::for_each_matching(const Descriptor& descriptor, Visit visit) const {
  others_.for_each_fitting(descriptor, visit);
  for (const auto& [key, blocks_count] : region_keys_) {
    const Entry* entry = find_entry(descriptor, key);
    const auto address = entry == nullptr ? std::nullopt : Network::parse_value(entry->value);
    if (!address) continue;
    for (const std::uint8_t bits : region_bits) {
      const auto region = address->widened(bits);
      if (const auto found = region ? by_region_.find(*region) : by_region_.end(); found != by_region_.end())
        found->second.for_each_fitting(descriptor, visit);
    }
  }
}

void BlockList::for_each_principal(Entry entry, Visit visit) const {
  entry.key = {};
  by_principal_.for_each_fitting({.entries = std::span(&entry, 1)}, visit);
}

}  // namespace starling
