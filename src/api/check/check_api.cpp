#include "check/check_api.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <exception>
#include <forward_list>
#include <optional>
#include <span>

#include "base/amount_text.hpp"
#include "base/listed_entries.hpp"
#include "base/secret_keys.hpp"
#include "check/explanation.hpp"
#include "check/late_check_response.hpp"
#include "frontend/call_report.hpp"
#include "frontend/denial_reason.hpp"
#include "frontend/ranked_limits.hpp"
#include "frontend/rls_request.hpp"
#include "rules/sent_limit.hpp"

namespace starling::check {
namespace {

constexpr std::string_view check_path = "/v1/check";
constexpr HeaderName lease_header("Starling-Lease");
constexpr std::string_view wait_header = "Starling-Wait";

/// Maximum length of an unknown path in an error message.
constexpr std::size_t shown_bytes_max = 64;

/// The nginx module chooses by it among the answers for several `starling_limit` lines. The name lacks the
/// usual prefix, because older modules pass all headers with that prefix to the client.
void add_limit_rank(const Decision& decision, http::Response& response) {
  if (decision.allowed && decision.tightest != nullptr)
    response.add_header("Limit-Rank", binding_rank(*decision.tightest));
}

/// The nginx module sends no header of the client, so attributes would describe nginx. Its mark is in the
/// target, because some gateways pass on whatever header a client sends.
bool is_from_module(const http::RequestView& request) {
  return request.path == CheckApi::module_path;
}

/// OpenAPI calls the free keys of a query `keys`. Some generated clients send that name, as in
/// `keys={user=alice}`, `keys=[object Object]` or `keys[user]=alice`. No rule would limit them.
bool is_garbled(const Entry& entry) {
  if (!entry.key.starts_with("keys")) return false;
  return entry.key == "keys" ? entry.value.starts_with('{') || entry.value.starts_with('[')
                             : entry.key.starts_with("keys[");
}

constexpr std::string_view garbled_text =
    "keys: expected each key as a parameter of its own, as in user=alice, found them inside `keys`; let a "
    "generated client use POST /json";

bool is_status(const Entry& entry) {
  return entry.key == "status";
}

constexpr std::string_view lone_status_text =
    "status: expected starling-lease beside it, found none; send the header Starling-Lease of the check "
    "instead of the keys";

}  // namespace

bool CheckApi::serves(std::string_view path) {
  if (!path.starts_with(check_path)) return path == module_path;
  return path.size() == check_path.size() || path[check_path.size()] == '/';
}

void CheckApi::on_request(const http::RequestView& request, http::Response& response) {
  try {
    check(request, {.asks_twice = request.find(ask_twice_name) != nullptr}, response);
  } catch (...) {
    answers_.add(500);  // the server responds with 500 to an exception
    throw;
  }
  if (!response.is_deferred()) answers_.add(response.status());
}

void CheckApi::on_question_by_hand(const http::RequestView& request, http::Response& response,
                                   std::string_view not_counted) {
  check(request, {.is_operator = true, .not_counted = not_counted}, response);
  if (not_counted.empty()) return;
  response.add_header("Starling-Counted", "false");
  if (response.body().empty())
    response.set_message(200, fmt::format("allowed, but not counted: {}", not_counted));
}

void CheckApi::on_report(const http::RequestView& request, http::Response& response) {
  try {
    report(request, response);
  } catch (...) {
    answers_.add(500);  // the server responds with 500 to an exception
    throw;
  }
  answers_.add(response.status());
}

void CheckApi::check(const http::RequestView& request, const Asker& asker, http::Response& response) {
  if (!serves(request.path)) {
    response.set_message(404, fmt::format("nothing at '{}'; send checks to {}",
                                          request.path.substr(0, shown_bytes_max), check_path));
    return;
  }
  const std::string_view below = is_from_module(request) ? "" : request.path.substr(check_path.size());
  auto query = http::parse_check_query(below.empty() ? request.query : std::string_view(), scratch_);
  if (!query) {
    if (!asker.is_operator) ++bad_queries_;
    response.set_message(400, query.error());
    return;
  }
  if (std::ranges::all_of(query->entries, is_garbled) && has_stray(*query, is_garbled) &&
      !is_from_module(request)) [[unlikely]] {
    if (!asker.is_operator) ++bad_queries_;
    response.set_message(400, garbled_text);
    return;
  }
  if (query->is_refund) {
    response.set_message(400,
                         fmt::format("hits: expected a number from 0, found a negative one; to give hits "
                                     "back, use POST {}",
                                     report_path));
    return;
  }
  if (query->sent_texts != nullptr && !take_limit(*query, asker, response)) return;
  if (asker.is_operator ? resolve(request, *query, response) : gather(request, below, *query, response))
    answer(request, *query, asker, response);
}

void CheckApi::report(const http::RequestView& request, http::Response& response) {
  if (request.method != "POST") {  // browsers and crawlers may repeat a GET, so it must not count
    response.set_message(405, "expected POST").add_header("Allow", "POST");
    return;
  }
  const auto parameters = http::parse_query(request.query, scratch_);
  const auto has = [&](std::string_view key) {
    return parameters && std::any_of(parameters->begin(), parameters->end(),
                                     [&](const Entry& entry) { return entry.key == key; });
  };
  if (has(lease_name)) return end_call(*parameters, response);
  const bool has_hits = has("hits");
  auto query = http::parse_check_query(request.query, scratch_);
  if (!query) {
    response.set_message(400, query.error());
    return;
  }
  if (std::ranges::all_of(query->entries, is_garbled) && has_stray(*query, is_garbled))
    return refuse_report(garbled_text, response);
  const CallReport amounts = take_amounts(*query, has_hits);
  if (!amounts.problem.empty()) {
    response.set_message(400, amounts.problem);
    return;
  }
  // It is still counted: an application may report only its failures in this way.
  const bool has_lone_status = has_stray(*query, is_status);
  if (has_lone_status) service_.on_report_refused(lone_status_text);
  if (query->sent_texts != nullptr && !take_limit(*query, {}, response)) return;
  if (!gather(request, {}, *query, response)) return;
  Undecided undecided;
  const Decision decision = decide(*query, {}, &amounts, undecided);
  if (undecided.failed) {
    response.set_message(500, "the report could not be counted; the node's log says why");
    return;
  }
  if (const ReportOutcome outcome = outcome_of(amounts, decision); outcome.status != 200) {
    response.set_message(outcome.status, outcome.message);
    return;
  }
  Decision taken = decision;  // a report is never denied: headers without Retry-After
  taken.allowed = true;
  names_.assign(decision.limits);
  headers_for(*query).add(taken, RankedLimits(taken), names_, service_.decided_at(), response);
  if (query->explain)
    explain(*query, {}, decision, false, response);
  else if (decision.limits.empty())
    response.set_message(200,
                         "not counted: no limit applies to this caller; `starling rules` shows the keys");
  else if (has_lone_status)
    response.set_message(200, fmt::format("counted whatever the status is; {}", lone_status_text));
}

bool CheckApi::has_stray(const http::CheckQuery& query, bool (*is_suspect)(const Entry&)) const {
  return query.sent_texts == nullptr && std::ranges::any_of(query.entries, [&](const Entry& entry) {
           return is_suspect(entry) && !service_.is_rule_key(entry.key);
         });
}

void CheckApi::refuse_report(std::string_view why, http::Response& response) {
  service_.on_report_refused(why);
  response.set_message(400, why);
}

CallReport CheckApi::take_amounts(http::CheckQuery& query, bool has_hits) {
  CallReport amounts;
  const bool has_usage = std::ranges::any_of(query.entries, [&](const Entry& entry) {
    const auto field = parse_usage_field(entry.key);
    return field && counts_tokens(*field) && !service_.is_usage_key(*field);
  });
  std::size_t kept = 0;
  for (const Entry& entry : query.entries) {
    const auto unit = parse_unit(entry.key);
    const auto field = parse_usage_field(entry.key);
    const bool is_taken = query.sent_texts != nullptr ? unit || field
                          : unit                      ? !service_.is_key(*unit)
                                                      : field && has_usage && !service_.is_usage_key(*field);
    // As keys, these two still select the price and tell of an estimate.
    if (is_taken || field == UsageField::model || (field == UsageField::estimated && entry.value == "1"))
      read_call_report(entry.key, entry.value, amounts);
    if (!is_taken) scratch_.entries[kept++] = entry;
  }
  finish_call_report(amounts);
  if (kept == query.entries.size()) return amounts;
  query.entries = query.entries.first(kept);
  if (has_hits) amounts.costs[amounts.costs_count++] = {.hits = query.hits, .is_refund = query.is_refund};
  query.hits = 0;  // if no amount is known
  return amounts;
}

void CheckApi::end_call(std::span<const Entry> parameters, http::Response& response) {
  CallReport report;
  for (const Entry& parameter : parameters) read_call_report(parameter.key, parameter.value, report);
  finish_call_report(report);
  try {
    // The call may have had no lease.
    const ReportOutcome outcome = outcome_of(
        report, report.lease.empty() ? Decision{} : service_.report(report.request(), report.usage));
    if (!outcome.message.empty()) response.set_message(outcome.status, outcome.message);
  } catch (const std::exception& error) {
    service_.on_failure(error.what());
    ++failures_;
    response.set_message(500, "the report could not be counted; the node's log says why");
  }
}

bool CheckApi::take_limit(http::CheckQuery& query, const Asker& asker, http::Response& response) {
  const auto sent = query.domain.empty()
                        ? service_.take_limit(*query.sent_texts, query.entries, asker.not_counted.empty())
                        : tl::unexpected<std::string>(
                              "domain: expected none beside starling-limit, because only rules have one; put "
                              "it into starling-name");
  if (sent) {
    query.sent = *sent;
    return true;
  }
  if (!asker.is_operator) ++bad_queries_;
  response.set_message(400, sent.error());
  return false;
}

RateLimitHeaders& CheckApi::chosen_headers(HeaderFamilies families) {
  const auto found = std::ranges::find(chosen_headers_, families, &RateLimitHeaders::families);
  return found != chosen_headers_.end() ? *found : chosen_headers_.emplace_front(families);
}

void CheckApi::mark(const http::RequestView& request, const http::CheckQuery& query) {
  const std::span<Entry> given = std::span(scratch_.entries).first(query.entries.size());
  // All lines, so that one from a client does not hide that of the gateway.
  for (const http::Header& header : request.headers) {
    if (http::equals_ignoring_case(header.name, "starling-secret")) mark_secrets(header.value, given);
    // Only for these keys, because some gateways pass on the headers of their clients.
    if (http::equals_ignoring_case(header.name, "starling-optional") &&
        (header.value == "method" || header.value == "model" || header.value == "api,operation,product"))
      for_each_listed(header.value, given, [](Entry& entry) { entry.is_optional = true; });
  }
}

bool CheckApi::resolve(const http::RequestView& request, http::CheckQuery& query, http::Response& response) {
  mark(request, query);
  const auto entries =
      service_.resolve(query.sent == nullptr ? query.domain : query.sent->rule.domain, query.entries, {});
  if (!entries) {
    response.set_message(404, entries.error());
    return false;
  }
  query.entries = *entries;
  return true;
}

bool CheckApi::gather(const http::RequestView& request, std::string_view below, http::CheckQuery& query,
                      http::Response& response) {
  mark(request, query);
  const std::span<Entry> given = std::span(scratch_.entries).first(query.entries.size());
  addresses_.assign_listed(request, given);
  if (is_from_module(request) || !sources_.any() || query.sent != nullptr) {
    service_.respell(given);
    return true;
  }
  const auto entries = sources_.gather({.request = request, .below = below}, query.entries);
  if (!entries) {
    // Only the client can cause this error. With deny_status=403 the gateway is nginx, whose auth_request
    // turns a 400 into an error of its own.
    response.set_message(query.deny_status == 403 ? 403 : 400, entries.error());
    return false;
  }
  service_.respell(sources_.gathered());
  query.entries = *entries;
  return true;
}

Decision CheckApi::decide(const http::CheckQuery& query, const Asker& asker, const CallReport* report,
                          Undecided& undecided) {
  const bool is_report = report != nullptr;
  const Descriptor descriptor{.entries = query.entries,
                              .hits = is_report ? std::optional(query.hits) : std::nullopt,
                              .is_refund = query.is_refund || (is_report && query.hits == 0)};
  try {
    const Request request{.domain = query.domain,
                          .descriptors = std::span(&descriptor, 1),
                          .hits = query.hits,
                          .costs = is_report ? report->request().costs : std::span<const CallCost>(),
                          .is_report = is_report,
                          .delay_ms_max = query.delay_ms_max,
                          .sent = query.sent,
                          .estimate = query.estimate == nullptr ? TokenEstimate{} : *query.estimate};
    if (is_report) return service_.report(request, report->usage);
    if (asker.asks_twice) return service_.decide_after_reports(request, undecided.waiting);
    return asker.is_operator ? service_.decide_by_hand(request, asker.not_counted.empty(), undecided.waiting)
                             : service_.decide_or_wait(request, undecided.waiting);
  } catch (const std::exception& error) {
    service_.on_failure(error.what());
  } catch (...) {
    service_.on_failure("unknown exception");
  }
  ++failures_;
  undecided.failed = true;
  return {.allowed = true, .limits = {}, .learned = true};
}

void CheckApi::explain(const http::CheckQuery& query, const Asker& asker, const Decision& decision,
                       bool failed, http::Response& response) {
  response.add_header("Content-Type", "application/json");
  std::array<Entry, check_entries_max> entries;
  std::forward_list<std::string> fingerprints;
  for (std::size_t i = 0; i < query.entries.size(); ++i) {
    const Entry& entry = entries[i] = query.entries[i];
    if (!service_.hides(entry)) continue;
    entries[i] = {.key = entry.key, .value = fingerprints.emplace_front(Fingerprint::of_value(entry).text())};
  }
  append_explanation(response.body(), decision,
                     {.domain = query.domain,
                      .entries = std::span(entries).first(query.entries.size()),
                      .node_name = service_.node_name(),
                      .failed = failed,
                      .not_counted = asker.not_counted});
}

void CheckApi::answer(const http::RequestView& request, const http::CheckQuery& query, const Asker& asker,
                      http::Response& response) {
  Undecided undecided;
  const Decision decision = decide(query, asker, nullptr, undecided);
  if (undecided.waiting != 0) [[unlikely]]
    return defer(request, query, asker.is_operator, undecided.waiting, response);
  write(query, decision, decision.allowed ? DenialForm::message : choose_denial_form(request.headers),
        response);
  if (is_from_module(request)) add_limit_rank(decision, response);
  if (query.explain) return explain(query, asker, decision, undecided.failed, response);
  if (request.body_owed && query.entries.empty() && decision.allowed &&
      request.path.size() <= check_path.size() + 1) [[unlikely]]
    response.set_message(200,
                         "the body was ignored, and the query has no key; put the keys into the query, as in "
                         "/v1/check?principal=alice");
}

void CheckApi::defer(const http::RequestView& request, const http::CheckQuery& query, bool is_operator,
                     std::uint64_t waiting, http::Response& response) {
  const auto write_late = [this, is_operator, is_module = is_from_module(request),
                           deny_status = query.deny_status, explains = query.explain,
                           families = query.families, form = choose_denial_form(request.headers)](
                              const Request& kept, const Decision& decision) -> http::Response& {
    const http::CheckQuery asked{.domain = kept.domain,
                                 .entries = kept.descriptors.front().entries,
                                 .deny_status = deny_status,
                                 .families = families,
                                 .explain = explains};
    late_.clear();
    write(asked, decision, form, late_);
    if (is_module) add_limit_rank(decision, late_);
    if (explains) explain(asked, {}, decision, false, late_);
    if (!is_operator) answers_.add(late_.status());
    return late_;
  };
  auto answer = std::make_unique<LateCheckResponse::Answer>(service_, waiting, write_late);
  response.defer(std::make_shared<LateCheckResponse>(std::move(answer)),
                 is_from_module(request) ? http::ResponseOrder::any : http::ResponseOrder::of_requests);
}

void CheckApi::write(const http::CheckQuery& query, const Decision& decision, DenialForm form,
                     http::Response& response) {
  const RankedLimits ranked(decision);
  names_.assign(decision.limits);

  response.set_status(decision.allowed ? 200 : query.deny_status);
  RateLimitHeaders& headers = headers_for(query);
  headers.add(decision, ranked, names_, service_.decided_at(), response);
  // Some gateways show all headers of a denial to the client, and `--headers none` must still hide the rules.
  if (const LimitStatus* limit = objecting_limit(decision, ranked);
      limit != nullptr && (headers.families() != HeaderFamilies() || query.families)) {
    const std::string_view lines = headers.objection_lines(*limit);
    if (lines.empty())
      headers.add_objection(*limit, names_, response);
    else
      response.lines()->append(lines);
  }
  // nginx takes a 403 without Retry-After for the refusal of an invalid check. Its file leaves the header out
  // towards the client if the other one is there.
  if (query.deny_status == 403 && !decision.allowed && retry_after_s(decision) == 0) {
    const std::uint64_t far_s = far_reset_s(decision);
    response.add_header("Retry-After", std::max<std::uint64_t>(far_s, 1));
    if (far_s == 0) response.add_header("Starling-Begins-Anew", "never");
  }
  if (!decision.lease.empty()) response.add(lease_header, decision.lease);
  response.set_lease({.lender = &service_, .text = decision.lease});
  if (decision.delay_ms > 0) response.add_header(wait_header, decision.delay_ms);
  if (decision.allowed || query.explain) return;
  write_denial({.form = form,
                .as_spinnaker = headers.families().has(HeaderFamily::spinnaker),
                .as_openai = headers.families().has(HeaderFamily::openai)},
               decision, ranked, names_, response);
}

}  // namespace starling::check
