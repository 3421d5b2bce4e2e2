#include "rules/match_index.hpp"

namespace starling {
namespace {

std::uint64_t add_value(std::uint64_t hash, std::string_view value) {
  return absl::HashOf(hash, value);
}

std::uint64_t add_value(std::uint64_t hash, const Network& network) {
  return absl::HashOf(hash, network);
}

}  // namespace

const MatchIndex::Shape& MatchIndex::shape_of(std::span<const Matcher> match) {
  keys_.clear();
  for (const Matcher& matcher : match) {
    if (matcher.kind == Matcher::Kind::equal)
      keys_.emplace_back(matcher.key, matcher.names_fingerprint() ? by_fingerprint : whole_value);
    if (matcher.network) keys_.emplace_back(matcher.key, matcher.network->bits());
  }
  const auto [found, is_new] = shape_by_keys_.try_emplace(keys_, static_cast<std::uint32_t>(shapes_.size()));
  if (is_new) shapes_.push_back(Shape{.seed = shapes_.size(), .keys = keys_});
  return shapes_[found->second];
}

void MatchIndex::add(std::span<const Matcher> match, std::uint32_t id) {
  const Shape& shape = shape_of(match);
  std::uint64_t hash = shape.seed;
  for (const Matcher& matcher : match) {
    if (matcher.names_fingerprint())
      hash = absl::HashOf(hash, Fingerprint::meant_by(matcher.text).value);
    else if (matcher.kind == Matcher::Kind::equal)
      hash = add_value(hash, matcher.text);
    if (matcher.network) hash = add_value(hash, *matcher.network);
  }
  const auto at = static_cast<std::uint32_t>(items_.size());
  const auto [found, is_new] = first_by_values_.try_emplace(hash, at);
  items_.push_back(Item{.match = match, .id = id, .next = is_new ? none : found->second});
  found->second = at;
}

void MatchIndex::clear() {
  shapes_.clear();
  items_.clear();
  shape_by_keys_.clear();
  first_by_values_.clear();
}

std::uint32_t MatchIndex::first_of(const Shape& shape, const Descriptor& descriptor,
                                   LastAddress& last) const {
  std::uint64_t hash = shape.seed;
  for (const auto& [key, bits] : shape.keys) {
    const Entry* entry = find_entry(descriptor, key);
    if (entry == nullptr) return none;
    if (bits == whole_value) {
      hash = add_value(hash, entry->value);
      continue;
    }
    if (bits == by_fingerprint) {
      hash = absl::HashOf(hash, Fingerprint::of_value(*entry).value);
      continue;
    }
    const std::optional<Network>& address = last.of(*entry);
    const auto network = address ? address->widened(bits) : std::nullopt;
    if (!network) return none;
    hash = add_value(hash, *network);
  }
  const auto found = first_by_values_.find(hash);
  return found == first_by_values_.end() ? none : found->second;
}

}  // namespace starling
