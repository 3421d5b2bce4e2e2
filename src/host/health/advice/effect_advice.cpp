#include "health/advice/effect_advice.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <chrono>

#include "base/shown_text.hpp"
#include "health/advice/advice_texts.hpp"

namespace starling {
namespace {

constexpr std::size_t rules_advised_max = 10;
/// Peers send only the codes of their advice.
constexpr std::array<std::string_view, 5> harm_codes{"callers_merged", "denials_jumped", "denies_many",
                                                     "bans_remain", "blocks_deny_all"};

/// For a command that the operator pastes.
std::string rule_flag(std::string_view rule) {
  const auto is_plain = [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '-' || c == '_' || c == '.' || c == ':';
  };
  if (std::ranges::all_of(rule, is_plain)) return fmt::format("--rule {}", rule);
  return rule.find_first_of("'`") == std::string_view::npos && shown(rule) == rule
             ? fmt::format("--rule '{}'", rule)
             : "--rule NAME";
}

/// Returns true if that explains the rule's denials.
bool advise_on_absent_keys(const RuleEffect& effect, const NodeStatus& status, AdviceList& out) {
  if (effect.absent_keys.empty()) return false;
  const std::string text = fmt::format(
      "Rule {} counts by {}, but no check has had a value for that. So different callers share one count. "
      "Checks have {}: "
      "correct `by`, or let the gateway send the key.",
      in_quotes(effect.rule), shown(some_of(effect.absent_keys)),
      effect.sent_keys.empty() ? "no keys" : effect.sent_keys);
  // Beside a key that arrives, it may be one that few callers have.
  const bool harms = effect.has_no_key ? effect.recent.denials > 0 : effect.harm != RuleEffect::Harm::none;
  if (harms)
    out.harm(
        "callers_merged", effect.rule,
        fmt::format("{} It has denied {} of {} checks.", text, effect.recent.denials, effect.recent.checks));
  else if (std::ranges::count(status.missing_keys, effect.absent_keys.front(), &MissingKeys::Key::key) == 0)
    out.say(effect.has_no_key ? Advice::Level::to_do : Advice::Level::check, "by_key_absent", "{}", text);
  return harms;
}

std::string likely_cause(const RuleEffect& effect, std::string_view flag) {
  if (effect.switched == RuleEffect::Switch::spoils_trial)
    return fmt::format("The file asks for a dry run, which `starling learning clear {}` would begin.", flag);
  if (effect.has_other_limit)
    return fmt::format("A runtime override sets its limit, and `starling override delete {}` ends that.",
                       flag);
  const bool has_jumped = effect.harm == RuleEffect::Harm::denials_jumped;
  if (!has_jumped && effect.recent.spent_callers > effect.recent.unplanned_callers)
    return "Their quotas are spent, and this node has started with other rules than its peers. Check the "
           "quota for a typo. If it is right, this report ends within an hour.";
  return fmt::format(
      "{}{}",
      has_jumped ? "The log has the change: undo it if it was a mistake."
                 : "Its limit is too low, or the flood has many sources: see `starling top --by denied`.",
      effect.bans > 0 ? " Bans go on after a correction." : "");
}

void advise_on_harm(const RuleEffect& effect, AdviceList& out) {
  const std::string flag = rule_flag(effect.rule);
  const std::string lift = fmt::format("`starling ban lift {} --all`", flag);
  if (effect.harm == RuleEffect::Harm::bans_remain)
    return out.harm(
        "bans_remain", effect.rule,
        fmt::format("Rule {} still bans {} callers, from when it denied many. If that was a mistake, run {}.",
                    in_quotes(effect.rule), effect.bans, lift));
  const CallerSample::Sums& recent = effect.recent;
  const bool has_jumped = effect.harm == RuleEffect::Harm::denials_jumped;
  out.harm(
      has_jumped ? "denials_jumped" : "denies_many", effect.rule,
      fmt::format(
          "Rule {} has denied {:.0f} % of its callers and {} % of its checks for {}{}. {} `starling learning "
          "on {} --expires 30m` stops the denials.{}",
          in_quotes(effect.rule), 100 * recent.part(recent.denied_callers),
          100 * recent.denials / std::max<std::uint64_t>(recent.checks, 1),
          time_text(
              std::max<std::int64_t>(effect.denies_for.value_or(Duration{}) / std::chrono::seconds(1), 1) *
              1000),
          has_jumped ? ", after a change" : "", likely_cause(effect, flag), flag,
          effect.bans == 0 ? "" : fmt::format(" {} ends its {} bans.", lift, effect.bans)));
}

void advise_on_switches(const NodeStatus& status, AdviceList& out) {
  using Switch = RuleEffect::Switch;
  const auto rules_that = [&](const auto& test) {
    SomeOf rules;
    for (const RuleEffect& effect : status.effects)
      if (test(effect)) rules.add([&] { return in_quotes(effect.rule); });
    return rules.text();
  };
  const auto switched = [&](Switch how) {
    return rules_that([how](const RuleEffect& each) { return each.switched == how; });
  };
  if (const std::string rules = switched(Switch::off); !rules.empty())
    out.add("switched_off",
            "A runtime override keeps rule {} in learning mode, against the rules file. Nothing is denied "
            "there. `starling learning status` "
            "shows the override, and `starling learning clear` with the same --rule ends it.",
            rules);
  if (const std::string rules = switched(Switch::trial); !rules.empty())
    out.check(
        "learning_for_now",
        "Rule {} is in learning mode until a runtime override expires. `starling learning status` shows it.",
        rules);
  if (const std::string rules = switched(Switch::spoils_trial); !rules.empty())
    out.add("dry_run_denies",
            "The rules file now asks for a dry run of rule {}, but an earlier `learning off` makes it deny. "
            "`starling learning clear` with the same --rule lets the file decide.",
            rules);
  if (const std::string rules = switched(Switch::on); !rules.empty())
    out.check("switched_on",
              "A runtime override enforces rule {}, although the rules file says `learning: true`. "
              "`starling learning clear` with the same --rule lets the file decide.",
              rules);
  if (const std::string rules = rules_that([](const RuleEffect& each) { return each.has_other_limit; });
      !rules.empty())
    out.check("limit_overridden",
              "A runtime override replaces the file's limits of rule {} for all callers. `starling override "
              "list` shows it.",
              rules);
}

/// Gateways may ask only some nodes.
void advise_on_harm_elsewhere(const NodeStatus& status, AdviceList& out) {
  SomeOf nodes;
  for (const PeerView& peer : status.peers) {
    const auto is_told = [&](std::string_view code) {
      return peer.figures->to_do.find(code) != std::string::npos;
    };
    if (is_live(peer) && peer.figures && std::ranges::any_of(harm_codes, is_told))
      nodes.add([&] { return named(peer); });
  }
  if (!nodes.empty())
    out.add("harm_elsewhere",
            "A rule harms callers at {}. Run `starling doctor --server` with such an address.", nodes.text());
}

}  // namespace

void advise_on_effects(const NodeStatus& status, AdviceList& out) {
  std::size_t harming_count = 0;
  SomeOf banning;
  SomeOf spent;
  for (const RuleEffect& effect : status.effects) {
    if (harming_count == rules_advised_max) break;
    if (advise_on_absent_keys(effect, status, out)) {
      ++harming_count;
    } else if (effect.harm != RuleEffect::Harm::none) {
      advise_on_harm(effect, out);
      ++harming_count;
    } else if (effect.is_spent && effect.bans == 0) {
      spent.add([&] { return in_quotes(effect.rule); });
    } else if (effect.bans > 0) {
      banning.add([&] { return fmt::format("{} by rule {}", effect.bans, in_quotes(effect.rule)); });
    }
  }
  if (status.blocked_part)
    out.harm(
        "blocks_deny_all", "block",
        fmt::format("Blocks deny {:.0f} % of all callers. One may be too wide, or cover a load balancer's "
                    "address. `starling block list` shows them, and `starling block remove` ends one.",
                    100 * *status.blocked_part));
  else if (harming_count == 0)
    advise_on_harm_elsewhere(status, out);
  if (!spent.empty())
    out.check("limit_spent",
              "Rule {} denies many checks, because its quotas or its shared limit are spent. "
              "If you do not expect that, compare `starling top` with the rules.",
              spent.text());
  if (const std::uint64_t count = status[Incident::blocked].recent; count > 0 && !status.blocked_part)
    out.check("callers_blocked",
              "Blocks have denied {} check(s) {}. `starling block list` shows whom they cover.", count,
              lately);
  if (!banning.empty())
    out.check("callers_banned", "Callers are banned: {}. `starling ban list` names them.", banning.text());
  advise_on_switches(status, out);
}

}  // namespace starling
