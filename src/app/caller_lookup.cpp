#include "app/caller_lookup.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>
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

/// Calls `ask` with a request of this caller. Returns an empty answer if one of its fingerprints is unknown.
template <class Answer, class Ask>
Answer ask_about(EngineDriver& node, std::string_view domain, std::span<const Entry> caller,
                 std::string_view only_rule, const Ask& ask) {
  const auto resolved = node.resolve(domain, caller, only_rule);
  if (!resolved) return {};

  const Descriptor descriptor{.entries = *resolved};
  const Request about{.domain = domain, .descriptors = std::span(&descriptor, 1), .hits = 0};
  return static_cast<Answer>(ask(about));
}

/// What the rules, overrides and blocks say to a caller, without its counts.
struct Treatment {
  struct Amount {
    std::string rule;
    LimitKind kind = LimitKind::fixed;
    std::uint32_t per_s = 0;
    std::optional<Hits> limit;
    Hits burst = 0;
    bool is_enforced = true;

    bool operator==(const Amount&) const = default;
  };

  std::vector<Amount> amounts;
  std::size_t limits_count = 0;  // of the rules that are meant, without those that exempt the caller
  std::size_t blocks_count = 0;

  bool operator==(const Treatment&) const = default;
};

Treatment treatment_of(EngineDriver& node, std::string_view domain, std::span<const Entry> caller,
                       std::string_view only_rule) {
  return ask_about<Treatment>(node, domain, caller, only_rule, [&](const Request& about) {
    Treatment treatment{.blocks_count = node.blocks(about).size()};
    for (const LimitView& view : node.limits(about)) {
      treatment.amounts.push_back({.rule = view.rule,
                                   .kind = view.kind,
                                   .per_s = view.per_s,
                                   .limit = view.limit,
                                   .burst = view.burst,
                                   .is_enforced = view.enforced});
      if (view.kind != LimitKind::unlimited && is_meant(view.rule, only_rule)) ++treatment.limits_count;
    }
    return treatment;
  });
}

/// How a network's name is treated as plain text, and how the two ends of that network are.
struct NetworkTreatments {
  Treatment name;
  Treatment first;
  Treatment last;
};

/// True if something applies to both ends of a network, but not to the text of its name. An exemption does
/// not count, so that the earlier bans of an exempt network can still be lifted.
bool is_covered(const NetworkTreatments& of) {
  return of.first == of.last && of.first != of.name && of.first.limits_count >= of.name.limits_count;
}

/// True if a rule counts the parts of this network apart. One of its addresses then cannot stand for it.
bool has_several_callers(std::string_view network, const RuleSet& rules, std::string_view rule_name) {
  const auto rule = std::ranges::find(rules.rules, rule_name, &Rule::name);
  if (rule == rules.rules.end() || !rule->by_network) return false;

  const std::string_view first = network.substr(0, network.find('/'));
  return counted_network(*rule->by_network, network) != counted_network(*rule->by_network, first);
}

/// The same for any rule that is meant.
bool is_split(std::string_view network, const RuleSet& rules, std::string_view only_rule) {
  return std::ranges::any_of(rules.rules, [&](const Rule& rule) {
    return rule.by_network && is_meant(rule.name, only_rule) &&
           has_several_callers(network, rules, rule.name);
  });
}

/// The first and the last address of a network, and then some others. Its ends may be exempt, or outside the
/// networks that a rule matches.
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

std::expected<std::span<const Entry>, std::string> CallerLookup::resolve(std::string_view domain,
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

    // Each address keeps the network's counters.
    const Entry name = entry;
    std::vector<Entry> addresses;
    for (std::string& address : addresses_in(*network, name.key, *node_.rules())) {
      Entry& each = addresses.emplace_back(name);
      each.counted_as = name.value;
      each.value = addresses_.emplace_back(std::move(address));
    }

    // Rules with `by_network` come first: take the address to which most of their limits apply.
    std::optional<Entry> best;
    std::size_t limits_most = network_limits_of(domain, caller, only_rule, name.value);
    for (const Entry& address : addresses) {
      entry = address;
      const std::size_t limits_count = network_limits_of(domain, caller, only_rule, name.value);
      if (limits_count > limits_most) best = address;
      limits_most = std::max(limits_most, limits_count);
    }

    // Otherwise an address is only needed if a wider network in a rule, override or block covers this one.
    const auto treatment_as = [&](const Entry& reading) {
      entry = reading;
      return treatment_of(node_, domain, caller, only_rule);
    };
    if (!best && !is_split(name.value, *node_.rules(), only_rule) &&
        is_covered({.name = treatment_as(name),
                    .first = treatment_as(addresses.at(0)),
                    .last = treatment_as(addresses.at(1))}))
      best = addresses.front();
    entry = best.value_or(name);
  }
}

std::size_t CallerLookup::network_limits_of(std::string_view domain, std::span<const Entry> caller,
                                            std::string_view only_rule, std::string_view network) {
  const auto rules = node_.rules();
  return ask_about<std::size_t>(node_, domain, caller, only_rule, [&](const Request& about) {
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
  return ask_about<std::size_t>(node_, domain, caller, only_rule, [&](const Request& about) {
    return std::ranges::count_if(node_.counters(about), is_counter) +
           std::ranges::count_if(node_.limits(about), is_ban);
  });
}

}  // namespace starling
