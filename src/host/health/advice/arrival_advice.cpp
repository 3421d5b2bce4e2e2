#include "health/advice/arrival_advice.hpp"

#include <algorithm>
#include <chrono>
#include <numeric>

#include "base/shown_text.hpp"
#include "health/advice/advice_texts.hpp"
#include "rules/sent_limit.hpp"

namespace starling {
namespace {

constexpr std::uint64_t matches_certain = 100;
/// Fewer may be an operator's own tries.
constexpr std::uint64_t short_checks_min = 20;
constexpr std::uint64_t whole_per_short_max = 10;

/// True while visitors go on coming through a load balancer that the gateway trusts.
bool is_balancer_in_use(const NodeStatus& status) {
  constexpr std::uint64_t whole_checks_min = 20;  // fewer may be those of a monitor
  const Incidents::View& whole = status[Incident::forwarded_whole];
  return whole.recent >= whole_checks_min && whole.quiet_for < std::chrono::minutes(1);
}

void advise_on_forwarded(const NodeStatus& status, AdviceList& out) {
  if (const std::uint64_t count = status[Incident::forwarded_ignored].recent; count != 0)
    out.add("forwarded_ignored",
            "{} check(s) {} had an X-Forwarded-For header, but --trusted-hops is 0. `client_ip` "
            "is then the address that connects to this node, so all clients behind a proxy share "
            "one limit. Set --trusted-hops to the number of proxies that add to that header.",
            count, lately);

  const std::uint64_t whole_count = status[Incident::forwarded_whole].recent;
  const auto are_many = [&](std::uint64_t count) {
    return count >= short_checks_min && count * whole_per_short_max >= whole_count;
  };
  const Incidents::View& direct = status[Incident::forwarded_direct];
  Incidents::View too_few = status[Incident::forwarded_short];

  // A node cannot tell a direct client from a load balancer that the gateway does not trust. But if nine in
  // ten headers are short, hardly anybody comes the way that --trusted-hops describes. One direct scanner can
  // send that many too, but then whole headers go on arriving.
  const bool are_nearly_all_short = direct.recent + too_few.recent > 9 * whole_count;
  if (are_nearly_all_short && !is_balancer_in_use(status) && direct.recent > 0) {
    too_few.recent += direct.recent;
    too_few.quiet_for = std::min(too_few.quiet_for, direct.quiet_for);
  } else if (are_many(direct.recent)) {
    out.check(
        "forwarded_direct",
        "{} check(s) {} did not come through a load balancer that the gateway trusts. That is right for "
        "direct clients. If `starling top` shows the address of a balancer, its clients share one limit: add "
        "it to the trusted addresses in the gateway's file.",
        direct.recent, lately);
  }

  if (are_many(too_few.recent))
    out.event(
        {.code = "forwarded_short",
         .quiet_for = too_few.quiet_for,
         .over_after = AdviceList::over_later,
         .fact = fmt::format("{} check(s) {} had fewer addresses in X-Forwarded-For than --trusted-hops. "
                             "`client_ip` may then be the address of the gateway or its load balancer, so "
                             "these clients share one limit.",
                             too_few.recent, lately),
         .remedy =
             "Let the gateway send that header, and set --trusted-hops as its file says. Behind a load "
             "balancer, also turn on the lines for that in the file, with the balancer's present address."});
}

void advise_on_sources(const NodeStatus& status, AdviceList& out) {
  SomeOf missing;
  SomeOf unused;
  for (const AbsentSource& each : status.absent_sources)
    (each.has_substitute ? unused : missing).add([&] { return fmt::format("{}={}", each.key, each.source); });
  if (!missing.empty())
    out.add(
        "source_missing",
        "No check has had these sources of --attributes: {}. Rules and overrides with their keys apply to "
        "nothing. Let the gateway pass them on to the node, and send a request that has them.",
        missing.text());
  if (!unused.empty())
    out.check("source_unused",
              "No check has had these sources of --attributes: {}. Another source counts instead. If clients "
              "send them, let the gateway pass them on to the node.",
              unused.text());
}

void advise_on_addresses(const NodeStatus& status, AdviceList& out) {
  SomeOf rules;
  for (const LoneAddress& each : status.lone_addresses)
    rules.add(
        [&] { return each.address.empty() ? each.rule : fmt::format("{} ({})", each.rule, each.address); });
  if (!rules.empty())
    out.check(
        "one_private_address",
        "One private address has nearly all requests of rule {}. If that is a load balancer, all its "
        "clients share one limit: turn on the lines for it in the gateway's file, and check --trusted-hops.",
        rules.text());
}

}  // namespace

std::vector<std::string> never_matched(std::span<const RuleTally> tallies) {
  std::vector<std::string> names;
  std::uint64_t matches = 0;
  for (const RuleTally& tally : tallies) {
    const std::uint64_t own = std::accumulate(tally.requests.begin(), tally.requests.end(), std::uint64_t{0});
    matches += own;
    if (own == 0 && tally.rule != RuleTallies::others_name && !tally.domain.starts_with(sent_domain_prefix))
      names.push_back(shown(tally.rule));
  }
  if (matches < matches_certain) names.clear();
  return names;
}

void advise_on_arrivals(const NodeStatus& status, AdviceList& out) {
  if (status.silence)
    out.add("no_longer_asked",
            "No gateway has asked for {} minutes, after {} or more requests a minute before. If there is "
            "still traffic, it passes without limits: look for errors in the gateways' logs.",
            status.silence->lasted / std::chrono::minutes(1), status.silence->per_minute_before);
  advise_on_forwarded(status, out);
  advise_on_sources(status, out);
  advise_on_addresses(status, out);
  // A missing key would be the cause, and has advice of its own.
  if (!status.never_matched.empty() && status.missing_keys.empty())
    out.check(
        "rule_never_matched",
        "No request at this node has matched these rules, while others have had many: {}. If one should "
        "have, compare its `match` with what the gateway sends.",
        some_of(status.never_matched));
}

}  // namespace starling
