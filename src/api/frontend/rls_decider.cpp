#include "frontend/rls_decider.hpp"

#include <algorithm>
#include <exception>

namespace starling {
namespace {

bool is_denied_by_running_calls(const Decision& decision) {
  return !decision.allowed && std::ranges::all_of(decision.limits, [](const LimitStatus& limit) {
    return limit.allowed || !limit.enforced || limit.denial == Denial::in_flight ||
           limit.kind() == LimitKind::at_once;
  });
}

}  // namespace

RlsDecider::Outcome RlsDecider::fail(std::string_view what) {
  service_.on_failure(what);
  ++failures_;
  error_ = "the request could not be decided; the node's log says why";
  return Outcome::failed;
}

Decision RlsDecider::end_call(const Request& request, const CallReport& report) {
  const Decision decision = service_.report(request, report.usage);
  // Envoy reads no answer after the end of a call.
  if (const ReportOutcome outcome = outcome_of(report, decision); outcome.status != 200)
    service_.on_report_refused(outcome.message);
  return decision;
}

RlsDecider::Outcome RlsDecider::decide() {
  auto request = request_.read(use_);
  if (!request) {
    error_ = std::move(request.error());
    return Outcome::invalid;
  }
  try {
    waiting_ = 0;
    const CallReport* report = request_.usage_report();
    const Decision decision = report != nullptr        ? end_call(*request, *report)
                              : use_ == RlsUse::report ? service_.decide(*request)
                                                       : service_.decide_or_wait(*request, waiting_);
    if (request_.asks_twice() && waiting_ == 0 && is_denied_by_running_calls(decision))
      waiting_ = service_.decide_again(*request);
    if (waiting_ != 0) return Outcome::waits;
    if (use_ == RlsUse::report)
      answer_.assign({}, 0, service_.decided_at());  // a report is always accepted, also beyond the limit
    else
      answer_.assign(decision, request_.descriptors_count(), service_.decided_at());
  } catch (const std::exception& error) {
    return fail(error.what());
  } catch (...) {
    return fail("unknown exception");
  }
  return Outcome::answered;
}

}  // namespace starling
