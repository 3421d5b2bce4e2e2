#include "app/caller_lookup.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "base/endpoint.hpp"
#include "rules/caller_networks.hpp"
#include "rules/matching.hpp"

namespace starling {
namespace {

bool is_meant(std::string_view rule, std::string_view only_rule) {
  return only_rule.empty() || rule == only_rule;
}

/// Calls `count` with a request of this caller. Returns 0 if one of its fingerprints is unknown.
template <class Count>
std::size_t count_about(EngineDriver& node, std::string_view domain, std::span<const Entry> caller,
                        std::string_view only_rule, const Count& count) {
  const auto resolved = node.resolve(domain, caller, only_rule);
  if (!resolved) return 0;

  const Descriptor descriptor{.entries = *resolved};
  const Request about{.domain = domain, .descriptors = std::span(&descriptor, 1), .hits = 0};
  return static_cast<std::size_t>(count(about));
}

/// True if a rule counts the parts of this network apart. One of its addresses then cannot stand for it.
bool has_several_callers(std::string_view network, const RuleSet& rules, std::string_view rule_name) {
  const auto rule = std::ranges::find(rules.rules, rule_name, &Rule::name);
  if (rule == rules.rules.end() || !rule->by_network) return false;

  const std::string_view first = network.substr(0, network.find('/'));
  return counted_network(*rule->by_network, network) != counted_network(*rule->by_network, first);
}

/// Some addresses of a network. Its first may be exempt, or outside the networks that a rule matches.
std::vector<std::string> addresses_in(const Network& network, std::string_view key, const RuleSet& rules) {
  Address last = network.address();
  for (std::size_t bit = network.bits(); bit < Network::bits_max; ++bit)
    last.bytes.at(bit / 8) |= static_cast<std::uint8_t>(0x80U >> bit % 8);
  std::vector<std::string> addresses{network.address().to_string(), last.to_string()};

  for (const Rule& rule : rules.rules) {
    const auto matcher = std::ranges::find(rule.match, key, &Matcher::key);
    if (!rule.by_network || matcher == rule.match.end()) continue;
    for (const Matcher& choice : matcher->alternatives()) {
      const auto part = choice.network ? choice.network : Network::parse_value(choice.text);
      if (!part || !network.contains(*part)) continue;
      addresses.push_back(part->address().to_string());
      break;
    }
  }
  return addresses;
}

}  // namespace

tl::expected<std::span<const Entry>, std::string> CallerLookup::resolve(std::string_view domain,
                                                                        std::span<const Entry> given,
                                                                        std::string_view only_rule) {
  std::vector<Entry> caller(given.begin(), given.end());
  spelling_.apply(caller);
  // A gateway may mark any value as an address. Only the counts tell whether it has done so.
  networks_.clear();
  for (Entry& entry : caller) {
    const auto address = Address::parse(entry.value);
    if (!address || !entry.counted_as.empty()) continue;
    Entry other = entry;
    networks_.assign(other, *address);
    if (other.counted_as.empty() && other.value == entry.value) continue;
    const std::size_t as_text = traces_of(domain, caller, only_rule);
    std::swap(entry, other);
    if (traces_of(domain, caller, only_rule) <= as_text) entry = other;
  }
  give_addresses_to_networks(domain, caller, only_rule);
  return node_.resolve(domain, caller, only_rule);
}

void CallerLookup::give_addresses_to_networks(std::string_view domain, std::span<Entry> caller,
                                              std::string_view only_rule) {
  addresses_.clear();
  for (Entry& entry : caller) {
    const auto network = Network::parse(entry.value);
    if (!network) continue;

    const Entry given = entry;
    Entry best = given;
    std::size_t limits_most = network_limits_of(domain, caller, only_rule, given.value);
    for (std::string& address : addresses_in(*network, entry.key, *node_.rules())) {
      entry.counted_as = given.value;
      entry.value = addresses_.emplace_back(std::move(address));
      const std::size_t limits_count = network_limits_of(domain, caller, only_rule, given.value);
      if (limits_count > limits_most) best = entry;
      limits_most = std::max(limits_most, limits_count);
    }
    entry = best;
  }
}

std::size_t CallerLookup::network_limits_of(std::string_view domain, std::span<const Entry> caller,
                                            std::string_view only_rule, std::string_view network) {
  const auto rules = node_.rules();
  return count_about(node_, domain, caller, only_rule, [&](const Request& about) {
    return std::ranges::count_if(node_.limits(about), [&](const LimitView& view) {
      return view.is_by_network && view.kind != LimitKind::unlimited && is_meant(view.rule, only_rule) &&
             !has_several_callers(network, *rules, view.rule);
    });
  });
}

std::size_t CallerLookup::traces_of(std::string_view domain, std::span<const Entry> caller,
                                    std::string_view only_rule) {
  const auto is_counter = [&](const CounterView& view) { return is_meant(view.rule, only_rule); };
  const auto is_ban = [&](const LimitView& view) {
    return is_meant(view.rule, only_rule) && view.banned_for_ms > 0;
  };
  return count_about(node_, domain, caller, only_rule, [&](const Request& about) {
    return std::ranges::count_if(node_.counters(about), is_counter) +
           std::ranges::count_if(node_.limits(about), is_ban);
  });
}

}  // namespace starling
