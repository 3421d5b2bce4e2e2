#include "rules/choices.hpp"

#include <algorithm>
#include <utility>

#include "base/hash_tables.hpp"
#include "rules/matcher.hpp"
#include "rules/network_set.hpp"

namespace starling {
namespace {

/// To compare so many texts costs about as much as one lookup.
constexpr std::size_t compared_texts_max = 16;

// With a call for each choice, a check under a list of two costs 45 instructions more (g++ 12).
[[gnu::flatten]] bool any_matches(std::span<const Matcher> all, std::string_view value) {
  return std::ranges::any_of(all, [&](const Matcher& each) { return each.matches_as_it_is(value); });
}

}  // namespace

struct Choices::Index {
  std::vector<Matcher> all;
  bool is_short = false;  ///< `all` are tried one by one, and the members below are empty
  absl::flat_hash_set<std::string_view> texts;
  NetworkSet networks;
  bool has_networks = false;
  std::vector<Matcher> patterns;

  // Not inlined, so that a short list does not pay for its stack frame.
  [[gnu::noinline]] bool finds(std::string_view value) const {
    const auto address = has_networks ? Address::parse(value) : std::nullopt;
    return (address && networks.contains(*address)) || texts.contains(value) || any_matches(patterns, value);
  }
};

Choices::Choices(std::vector<Matcher> all) {
  const auto index = std::make_shared<Index>();
  index_ = index;
  index->all = std::move(all);
  // Each network would parse the address again.
  const auto networks_count = std::ranges::count(index->all, Matcher::Kind::network, &Matcher::kind);
  index->is_short = index->all.size() <= compared_texts_max && networks_count <= 1;
  if (index->is_short) return;

  std::vector<Network> networks;
  for (const Matcher& choice : index->all) {
    // A network also matches its own text.
    if (choice.kind == Matcher::Kind::equal || choice.network)
      index->texts.insert(choice.text);
    else
      index->patterns.push_back(choice);
    if (choice.network && !choice.is_only_text) networks.push_back(*choice.network);
  }
  index->has_networks = !networks.empty();
  index->networks = NetworkSet(std::move(networks));
}

std::span<const Matcher> Choices::all() const {
  return index_ == nullptr ? std::span<const Matcher>() : index_->all;
}

bool Choices::match(std::string_view value) const {
  return index_->is_short ? any_matches(index_->all, value) : index_->finds(value);
}

bool Choices::operator==(const Choices& other) const {
  return index_ == other.index_ || std::ranges::equal(all(), other.all());
}

}  // namespace starling
