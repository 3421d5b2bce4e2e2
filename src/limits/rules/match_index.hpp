/// An index over many matches: finds those that fit a descriptor without trying them all.
///
/// There may be a million overrides, most of them `principal: <name>`, and finding the right one must cost
/// one lookup. Matches that require equal values for the same keys have the same *shape*. Within a shape, a
/// hash of those values leads to the few matches that can fit. So a lookup costs one hash per shape. Only
/// patterns are tried one by one, and only those with the same shape and the same equal values. A rules file
/// has only a few shapes. (This is tuple space search, as in packet classifiers.)
///
/// A network is treated as an equal value of the first bits of an address, so networks of one prefix length
/// have one shape. There are at most 33 prefix lengths for IPv4 and 129 for IPv6; most lists use fewer than
/// ten.
///
/// Source: Srinivasan, Suri, Varghese, "Packet classification using tuple space search" (1999).
#pragma once

#include <absl/hash/hash.h>

#include <cstdint>
#include <limits>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/hash_tables.hpp"
#include "rules/matching.hpp"

namespace starling {

class MatchIndex {
 public:
  /// `match` is kept as a view and must outlive its removal; its keys are sorted and unique.
  void add(std::span<const Matcher> match, std::uint32_t id);
  /// `match` must be the view that `add` has got, not a copy. Returns its id.
  std::uint32_t remove(std::span<const Matcher> match);
  bool empty() const { return shapes_.empty(); }

  /// Calls `visit` with the id of each match that fits, in no particular order. No allocation. Cost: O(shapes
  /// + fitting matches + patterns with the same equal values).
  template <class Visit>
  void for_each_fitting(const Descriptor& descriptor, Visit&& visit) const {
    LastAddress last;
    for (const Shape& shape : shapes_)
      for (std::uint32_t at = first_of(shape, descriptor, last); at != none; at = items_[at].next)
        if (fits(items_[at].match, descriptor)) visit(items_[at].id);
  }

 private:
  static constexpr std::uint32_t none = std::numeric_limits<std::uint32_t>::max();
  static constexpr std::uint8_t whole_value = 0xFF;
  static constexpr std::uint8_t by_fingerprint = 0xFE;

  /// A key, and how many leading bits of its value, an address, are compared. `whole_value`: the complete
  /// text. `by_fingerprint`: its fingerprint, so a value that is a fingerprint does not fit itself.
  using Asked = std::pair<std::string, std::uint8_t>;
  using Keys = std::vector<Asked>;
  struct Shape {
    std::uint64_t seed = 0;
    Keys keys;  // of the matchers that require an equal value or a network
    std::size_t items_count = 0;
  };
  struct Item {
    std::span<const Matcher> match;
    std::uint32_t id = 0;
    std::uint32_t next = none;  // next item with the same shape and the same equal values
  };

  /// Remembers the value that was parsed as an address last: successive shapes mostly differ only in the
  /// prefix length, and ask for the same value.
  struct LastAddress {
    const Entry* entry = nullptr;
    std::optional<Network> address = {};

    const std::optional<Network>& of(const Entry& other) {
      if (entry != &other) {
        entry = &other;
        address = Network::parse_value(other.value);
      }
      return address;
    }
  };

  Shape& shape_of(std::span<const Matcher> match);
  void remove_shape(Shape& shape);
  /// The first item that can fit, or none.
  std::uint32_t first_of(const Shape& shape, const Descriptor& descriptor, LastAddress& last) const;

  std::vector<Shape> shapes_;
  std::vector<Item> items_;
  std::uint32_t first_free_ = none;  // removed items form a list too
  std::uint64_t last_seed_ = 0;
  absl::flat_hash_map<Keys, std::uint32_t> shape_by_keys_;
  // By hash of shape and values. On a hash collision two of them share a list, and `fits` sorts out the wrong
  // items.
  absl::flat_hash_map<std::uint64_t, std::uint32_t> first_by_values_;
  Keys keys_;  // scratch of `shape_of`
};

}  // namespace starling
