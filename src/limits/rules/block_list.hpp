/// Finds the blocks that name a caller.
///
/// Every check asks, and public lists have thousands of networks with twenty prefix lengths. A `MatchIndex`
/// needs a lookup for each length, so networks are first divided into *regions* by their leading bits. Most
/// addresses lie in a region without blocks.
#pragma once

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <string>
#include <vector>

#include "base/hash_tables.hpp"
#include "base/key_counts.hpp"
#include "rules/match_index.hpp"
#include "rules/runtime_override.hpp"

namespace starling {

class BlockList {
 public:
  using Visit = absl::FunctionRef<void(std::uint32_t id)>;

  /// Adds or removes a block, and keeps views of it in between.
  void count(const RuntimeOverride& block, std::uint32_t id, Counting counting);
  bool empty() const { return others_.empty() && by_region_.empty() && !has_principals(); }
  bool has_principals() const { return !by_principal_.empty(); }

  /// These ignore the rule of a block. They allocate only for a value that is written as an IPv6 address.
  void for_each_matching(const Descriptor& descriptor, Visit visit) const;
  void for_each_principal(Entry entry, Visit visit) const;

 private:
  void count_match(std::span<const Matcher> match, std::uint32_t id, Counting counting);

  absl::node_hash_map<Network, MatchIndex> by_region_;
  KeyCounts<std::string> region_keys_;
  MatchIndex others_;
  // By id, where they differ from the match of the block. A principal has an empty key.
  absl::node_hash_map<std::uint32_t, std::vector<Matcher>> matches_;
  MatchIndex by_principal_;
};

}  // namespace starling
