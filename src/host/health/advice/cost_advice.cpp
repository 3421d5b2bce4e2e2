#include "health/advice/cost_advice.hpp"

#include <fmt/format.h>

#include "base/shown_text.hpp"
#include "health/advice/advice_texts.hpp"

namespace starling {
namespace {

/// Clients cut some calls off. And a gateway may end each call first and report its cost without the lease,
/// which gives as many unknown costs as known ones.
bool lacks_costs(std::uint64_t unknown, std::uint64_t known) {
  constexpr std::uint64_t unknown_min = 20;
  return unknown >= unknown_min && unknown > 2 * known;
}

std::string remedy_for_costs_in(LimitUnit unit) {
  if (hits_per(unit) > 1)
    return fmt::format(
        "Let the gateway report tokens and give the rules file `prices` in {0}, or let it report `{0}=`.",
        name(unit));
  return fmt::format("Let the gateway report `{}=` with the lease, and 0 for calls that cost nothing.",
                     name(unit));
}

}  // namespace

void advise_on_costs(const NodeStatus& status, AdviceList& out) {
  SomeOf tight;
  for (const NodeStatus::TightBudget& each : status.tight_budgets)
    tight.add([&] {
      return fmt::format("{} caller{} under rule {}", each.callers, each.callers == 1 ? "" : "s",
                         in_quotes(each.rule));
    });
  if (!tight.empty())
    out.note("budgets_near_end",
             "Callers have used 80 % or more of their budget: {}. `starling usage --above 80% --rule NAME` "
             "names them.",
             tight.text());
  const Incidents::View& unknown = status[Incident::costs_unknown];
  const std::uint64_t known = status[Incident::costs_known].recent;
  const LimitUnit unit = status.counts.calls.unknown_unit;
  if (lacks_costs(unknown.recent, known))
    out.event({.code = "costs_unknown",
               .quiet_for = unknown.quiet_for,
               .over_after = AdviceList::over_later,
               .fact = fmt::format("{} of {} calls {} ended without a cost in {}, so the limits in this unit "
                                   "did not count them.",
                                   unknown.recent, unknown.recent + known, lately, name(unit)),
               .remedy = remedy_for_costs_in(unit)});
  const Incidents::View& unpriced = status[Incident::unpriced];
  if (unpriced.recent != 0 && !status.unpriced_models.empty())
    out.event({.code = "model_unpriced",
               .quiet_for = unpriced.quiet_for,
               .over_after = AdviceList::over_later,
               .fact = fmt::format("{} call(s) {} were charged the highest prices, because their model has "
                                   "none: {}.",
                                   unpriced.recent, lately, some_of(status.unpriced_models)),
               .remedy = "Add the model to `prices` in the rules file, or \"*\" for all others."});
}

}  // namespace starling
