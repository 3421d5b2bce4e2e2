#include "health/watches/lone_addresses.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <optional>

#include "base/shown_text.hpp"
#include "health/watches/incidents.hpp"
#include "rules/matching.hpp"
#include "rules/network.hpp"

namespace starling {
namespace {

constexpr std::uint32_t own_certain = 50;
/// Beyond it, further samples would only delay the end of the note.
constexpr std::uint32_t own_max = 1000;
constexpr std::uint32_t own_per_other = 20;
constexpr std::uint32_t others_at_start = 3;

/// The ranges of RFC 1918, 6598 and 4193, and the loopback.
bool is_private(const Address& address) {
  const Network one = Network::of(address, Network::bits_max);
  const std::array networks{
      Network::of(Address::v4(10, 0, 0, 0), 8), Network::of(Address::v4(172, 16, 0, 0), 12),
      Network::of(Address::v4(192, 168, 0, 0), 16), Network::of(Address::v4(100, 64, 0, 0), 10),
      Network::of(Address{.bytes = {0xfc}}, 7)};
  return address.is_loopback() ||
         std::ranges::any_of(networks, [&](const Network& each) { return each.contains(one); });
}

}  // namespace

void LoneAddresses::sample(const Request& request, const Decision& decision, const RuleSet& rules,
                           const SecretKeys& secrets, Instant now) {
  --samples_left_;
  std::uint32_t previous = no_rule;
  for (const LimitStatus& limit : decision.limits) {
    const auto descriptor = static_cast<std::size_t>(std::countr_zero(limit.descriptors));
    if (limit.rule_index == no_rule || limit.rule_index == previous || limit.unlimited ||
        descriptor >= request.descriptors.size())
      continue;
    previous = limit.rule_index;
    std::optional<Address> address;
    bool is_hidden = false;
    const bool has_private = any_caller_entry(rules.rules[limit.rule_index], request.descriptors[descriptor],
                                              [&](const Entry& entry) {
                                                address = Address::parse(entry.value);
                                                is_hidden = secrets.hides(entry);
                                                return address && is_private(*address);
                                              });
    if (const auto run = by_rule_.find(limit.rule_index); run != by_rule_.end()) {
      if (has_private && address == run->second.address) {
        if (++run->second.own == own_max) {
          run->second.own /= 2;
          run->second.others /= 2;
        }
        run->second.last = now;
      } else if (++run->second.others > others_at_start + run->second.own / own_per_other) {
        by_rule_.erase(run);
      }
    } else if (has_private && address) {
      by_rule_[limit.rule_index] = {.address = *address, .is_hidden = is_hidden, .own = 1, .last = now};
    }
  }
}

std::vector<LoneAddress> LoneAddresses::list(const RuleSet& rules, Instant now) const {
  std::vector<LoneAddress> found;
  for (const auto& [rule, run] : by_rule_)
    if (run.own >= own_certain && now - run.last < Incidents::recent_for)
      found.push_back(
          {.rule = shown(rules.rules[rule].name), .address = run.is_hidden ? "" : run.address.to_string()});
  std::ranges::sort(found, {}, &LoneAddress::rule);
  return found;
}

}  // namespace starling
