#include "check/report_api.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <exception>

#include "base/amount_text.hpp"
#include "check/gateway_quirks.hpp"

namespace starling::check {
namespace {

constexpr std::string_view report_failed_text = "the report could not be counted; the node's log says why";

/// Browsers and crawlers may repeat a GET, so it must change nothing.
void refuse_method(http::Response& response) {
  response.set_message(405, "expected POST").add_header("Allow", "POST");
}

}  // namespace

void ReportApi::on_renewal(const http::RequestView& request, http::Response& response) {
  if (request.method != "POST") return refuse_method(response);

  const auto parameters = http::parse_query(request.query, reader_.scratch());
  const std::span<const Entry> given = parameters ? *parameters : std::span<const Entry>();
  const auto lease = std::ranges::find(given, lease_name, &Entry::key);
  if (lease == given.end())
    response.set_message(400, "expected the parameter starling-lease, with the Starling-Lease of the check");
  else if (!service_.renew(lease->value))
    response.set_message(410,
                         "starling-lease: expected that of a running call whose check was answered with "
                         "Starling-Renews, found another; stop renewing it");
}

void ReportApi::on_request(const http::RequestView& request, http::Response& response) {
  writer_.answers().add_status_of(response, [&] {
    route(request, response);
    return true;  // a report never waits in a queue, so each answer is final
  });
}

void ReportApi::route(const http::RequestView& request, http::Response& response) {
  if (request.method != "POST") return refuse_method(response);

  const auto parameters = http::parse_query(request.query, reader_.scratch());
  const auto has = [&](std::string_view key) {
    return parameters && std::ranges::find(*parameters, key, &Entry::key) != parameters->end();
  };
  if (has(lease_name))
    end_call(*parameters, response);
  else
    charge_caller(request, has("hits"), response);
}

void ReportApi::end_call(std::span<const Entry> parameters, http::Response& response) {
  CallReport report;
  for (const Entry& parameter : parameters) read_call_report(parameter.key, parameter.value, report);
  finish_call_report(report);

  // The call may have had no lease.
  const std::optional<Decision> decision =
      report.lease.empty() ? Decision{} : count(report.request(), report.usage);
  if (!decision) {
    response.set_message(500, report_failed_text);
    return;
  }
  const ReportOutcome outcome = outcome_of(report, *decision);
  if (!outcome.message.empty()) response.set_message(outcome.status, outcome.message);
}

void ReportApi::charge_caller(const http::RequestView& request, bool has_hits, http::Response& response) {
  const auto say = [&](int status, std::string_view message) { response.set_message(status, message); };

  // Read the caller and the amounts.
  auto query = http::parse_check_query(request.query, reader_.scratch());
  if (!query) return say(400, query.error());
  if (has_only_garbled_keys(*query, service_)) {
    service_.on_report_refused(garbled_keys_text);
    return say(400, garbled_keys_text);
  }
  const CallReport amounts = take_amounts(*query, has_hits);
  if (!amounts.problem.empty()) return say(400, amounts.problem);

  // Such a report is still counted: an application may report only its failures in this way.
  const bool ignores_status = has_lone_status(*query, service_);
  if (ignores_status) service_.on_report_refused(lone_status_text);
  if (const auto completed = reader_.complete(request, {}, {}, *query); !completed)
    return completed.error().write_to(response);

  // Count it.
  const std::optional<Decision> decision = count(*query, amounts);
  if (!decision) return say(500, report_failed_text);
  if (const ReportOutcome outcome = outcome_of(amounts, *decision); outcome.status != 200)
    return say(outcome.status, outcome.message);

  // Respond, and tell the sender if the report had another effect than it may expect.
  writer_.respond_to_report(*query, *decision, response);
  if (query->explain) return;
  if (decision->limits.empty())
    say(200, "not counted: no limit applies to this caller; `starling rules` shows the keys");
  else if (ignores_status)
    say(200, fmt::format("counted whatever the status is; {}", lone_status_text));
}

CallReport ReportApi::take_amounts(http::CheckQuery& query, bool has_hits) {
  const bool has_usage = std::ranges::any_of(query.entries, [&](const Entry& entry) {
    const auto field = parse_usage_field(entry.key);
    return field && counts_tokens(*field) && !service_.is_usage_key(*field);
  });

  // A parameter such as `tokens` is an amount, unless a rule has a key of that name.
  CallReport amounts;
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
    if (!is_taken) reader_.scratch().entries.at(kept++) = entry;
  }
  finish_call_report(amounts);
  if (kept == query.entries.size()) return amounts;

  query.entries = query.entries.first(kept);
  if (has_hits) amounts.costs.at(amounts.costs_count++) = {.hits = query.hits, .is_refund = query.is_refund};
  query.hits = 0;  // if no amount is known
  return amounts;
}

std::optional<Decision> ReportApi::count(const http::CheckQuery& query, const CallReport& amounts) {
  const Descriptor descriptor{
      .entries = query.entries, .hits = query.hits, .is_refund = query.is_refund || query.hits == 0};
  const Request report{.domain = query.domain,
                       .descriptors = std::span(&descriptor, 1),
                       .hits = query.hits,
                       .costs = amounts.request().costs,
                       .is_report = true,
                       .delay_ms_max = query.delay_ms_max,
                       .sent = query.sent,
                       .estimate = query.estimate == nullptr ? TokenEstimate{} : *query.estimate};
  return count(report, amounts.usage);
}

std::optional<Decision> ReportApi::count(const Request& report, const TokenUsage& usage) {
  try {
    return service_.report(report, usage);
  } catch (const std::exception& error) {
    service_.on_failure(error.what());
  } catch (...) {
    service_.on_failure("unknown exception");
  }
  return std::nullopt;
}

}  // namespace starling::check
