#include "frontend/rls_decider.hpp"

#include <algorithm>
#include <exception>
#include <vector>

#include "base/trimmed.hpp"

namespace starling {
namespace {

/// Envoy sends the values of headers as they came, and services drop the white space around them. Rules still
/// match the value itself, because one may name that white space.
void count_without_white_space(std::span<Entry> entries) {
  for (Entry& entry : entries)
    if (const std::string_view bare = trimmed(entry.value);
        bare.size() != entry.value.size() && entry.counted_as.empty())
      entry.counted_as = bare;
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

/// Each part counts by itself, as each descriptor does in envoyproxy/ratelimit. No part waits.
void RlsDecider::decide_in_parts(const Request& request) {
  answer_.assign({}, 0, service_.decided_at());
  std::vector<std::string> leases;
  for (std::size_t at = 0; at < request.descriptors.size(); at += descriptors_per_request_max) {
    Request part = request;
    const std::size_t left = request.descriptors.size() - at;
    part.descriptors = request.descriptors.subspan(at, std::min(left, descriptors_per_request_max));
    const Decision decision = service_.decide(part);
    if (!decision.lease.empty()) leases.emplace_back(decision.lease);
    const std::size_t statuses_count =
        left > descriptors_per_request_max ? descriptors_per_request_max : request_.descriptors_count() - at;
    if (use_ != RlsUse::report) answer_.append(decision, statuses_count, service_.decided_at());
  }
  // The gateway returns one lease at most.
  for (std::size_t i = answer_.overall() == RlsCode::ok ? 1 : 0; i < leases.size(); ++i)
    service_.decide({.lease = leases[i], .is_report = true});
}

RlsDecider::Outcome RlsDecider::decide(std::uint32_t timeout_ms) {
  auto request = request_.read(use_);
  // Gateways let a request pass after an error.
  if (request_.is_too_large()) {
    answer_.deny(request.error());
    return Outcome::answered;
  }
  if (!request) {
    error_ = std::move(request.error());
    return Outcome::invalid;
  }
  if (service_.lacks_rules()) {
    error_ = "expected rules from the xDS server, found none yet; `starling status` says why";
    return Outcome::failed;
  }
  try {
    waiting_ = 0;
    request->timeout_ms = timeout_ms;
    for (const RlsRequest::Repeated& each : request_.repeated())
      each.entry->is_secret = service_.hides({.key = each.first_key, .value = each.entry->value});
    service_.respell(request_.entries());
    count_without_white_space(request_.entries());
    if (request->descriptors.size() > descriptors_per_request_max) [[unlikely]] {
      decide_in_parts(*request);
      return Outcome::answered;
    }
    const CallReport* report = request_.usage_report();
    const Decision decision = report != nullptr        ? end_call(*request, *report)
                              : use_ == RlsUse::report ? service_.decide(*request)
                              : request_.asks_twice()  ? service_.decide_after_reports(*request, waiting_)
                                                       : service_.decide_or_wait(*request, waiting_);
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
