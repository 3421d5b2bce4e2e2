#include "cli/verify/verification.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cctype>
#include <set>
#include <utility>

#include "cli/verify/interruption.hpp"
#include "io/descriptors.hpp"

namespace starling::cli {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using std::chrono::steady_clock;
using WatchedLimits = std::vector<WatchedLimit>;

constexpr milliseconds look_interval{150};
/// Counts and overrides normally reach all nodes in half of this time.
constexpr milliseconds spreads_within{1200};
/// With thousands of callers, hits far below a limit can stay unsent for 8 s.
constexpr seconds counts_arrive_within{10};
/// As in the node's advice `gateway_timeout`.
constexpr milliseconds busy_node_answers_within{500};
constexpr seconds denial_arrives_within{15};
constexpr seconds flood_ends_within{40};
static_assert(spreads_within + denial_arrives_within + flood_ends_within < CallerBlock::lifetime);

bool is_visible(const WatchedLimit& limit) {
  return limit.checks || limit.cost;
}
bool has_missed(const WatchedLimit& limit) {
  return limit.checks && !limit.has_grown();
}
bool is_learning(const WatchedLimit& limit) {
  return !flag_of(limit.shown, "enforced");
}
bool is_open(const WatchedLimit& limit) {
  return limit.open > 0;
}
bool lacks_status(const WatchedLimit& limit) {
  return limit.without_status > 0;
}
/// Without `expected_cost`, the check itself costs 1.
bool lacks_cost(const WatchedLimit& limit) {
  return limit.cost && *limit.cost <= (limit.checks ? 0 : 1);
}
bool awaits_report(const WatchedLimit& limit) {
  return limit.cost || limit.shown.contains("running");
}

/// "rule api" or "rules api, login"; empty if no limit fits.
std::string rules_where(const WatchedLimits& limits, const std::function<bool(const WatchedLimit&)>& fits) {
  std::set<std::string> names;
  for (const WatchedLimit& limit : limits)
    if (fits(limit)) names.insert(limit.rule);
  return names.empty() ? "" : fmt::format("rule{} {}", names.size() > 1 ? "s" : "", fmt::join(names, ", "));
}

bool is_counted_by_all(const WatchedLimits& limits) {
  return std::ranges::any_of(limits, &WatchedLimit::has_grown) && std::ranges::none_of(limits, has_missed);
}

/// 0 if no limit tells.
std::int64_t least_checks(const WatchedLimits& limits) {
  std::optional<std::int64_t> least;
  for (const WatchedLimit& limit : limits)
    if (limit.checks && (!least || limit.checks < least)) least = limit.checks;
  return least.value_or(0);
}

/// The names of the headers that have one of these parts in lower case.
std::string headers_with(const http::ClientResponse& response,
                         std::initializer_list<std::string_view> parts) {
  std::set<std::string> names;
  for (const auto& header : response.headers) {
    std::string lower = header.first;
    for (char& c : lower) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
    for (const std::string_view part : parts)
      if (lower.find(part) != std::string::npos) names.insert(header.first);
  }
  return fmt::format("{}", fmt::join(names, ", "));
}

}  // namespace

Verification::Verification(const Asking& asking, Options options)
    : asking_(asking),
      options_(std::move(options)),
      watch_(asking, options_.caller),
      block_(asking, options_.caller),
      causes_(asking) {}

tl::expected<Json, std::string> Verification::run() {
  const Step counted = check_counted();
  const bool may_go_on = counted.code.empty() || counted.code == "asked_twice";
  const Step skipped{"skipped", "", "an earlier step did not pass"};
  const Step reported = may_go_on ? check_reported() : skipped;
  const Step denied = may_go_on && goes_on() ? check_denied() : skipped;
  const Step holds = options_.flood_count == 0
                         ? Step{"skipped", "", "add --flood 2000 to try parallel requests"}
                     : denied.result == "ok" ? check_flood()
                                             : skipped;
  // Requests that the gateway still holds would otherwise pass, count, and perhaps begin a ban.
  if (has_open_requests_) Interruption::sleep(seconds(3));
  block_.end();
  if (!goes_on()) return tl::unexpected(error_);

  Json document = {
      {"node", member_of(watch_.document(), "node")}, {"checks", Json::array()}, {"next", nullptr}};
  for (const auto& [name, step] :
       {std::pair{"counted", counted}, {"reported", reported}, {"denied", denied}, {"holds", holds}}) {
    const Json check = {{"name", name},
                        {"result", step.result},
                        {"code", step.code.empty() ? Json() : Json(step.code)},
                        {"text", step.text}};
    document["checks"].push_back(check);
    Json& next = document["next"];
    if (step.result == "failed" ? text_of(next, "result") != "failed"
                                : step.result == "unknown" && next.is_null())
      next = check;
  }
  return document;
}

Verification::Step Verification::check_caller() {
  look();
  // Hits from just before may still be on their way.
  bool is_busy = true;
  for (int tries = 0; is_busy && tries < 3; ++tries) {
    watch_.restart();
    watch_for(spreads_within);
    is_busy = is_counted_by_all(watch_.limits());
  }
  if (is_busy)
    return {"unknown", "caller_busy",
            "Other requests count for this caller too. Name a caller that nobody else uses, under a rule "
            "that counts each caller separately."};
  for (const Json& limit : member_of(watch_.document(), "limits"))
    if (flag_of(limit, "enforced") && text_of(limit, "denial") != "none")
      return {"unknown", "caller_denied",
              fmt::format("Rule {} denies this caller already ({}). Wait, or use another caller. `starling "
                          "counters show` has the details.",
                          text_of(limit, "rule"), text_of(limit, "denial"))};
  return {"ok", "", ""};
}

Verification::Step Verification::check_counted() {
  if (Step caller = check_caller(); caller.result != "ok") return caller;
  send_and_count();
  const auto is_too_much = [&] { return options_.hits > 0 && least_checks(watch_.limits()) > options_.hits; };
  // A late hit of an earlier request looks the same, but does not come again.
  if (const std::int64_t first = least_checks(watch_.limits()); is_too_much()) {
    const bool may_repeat = check_caller().result == "ok";
    if (may_repeat) send_and_count();
    if (!may_repeat || is_too_much())
      return {"failed", "asked_twice",
              fmt::format("One request counted {0} times, so the gateway probably asks more than once. Look "
                          "for a second check on this route or in a proxy before it, and for another test "
                          "with this caller. If the route costs that much, add --hits {0}.",
                          first)};
  }
  const WatchedLimits limits = watch_.limits();
  if (allowed_status_ == 429)
    return {"unknown", "denied_at_once",
            "The request got 429 although this caller was below its limit. Look for a second check under "
            "`at_once`, a "
            "rule with other keys, or a limit of the service itself."};
  if (!limits.empty() && std::ranges::none_of(limits, is_visible))
    return {"skipped", "", "its rules count only failures"};
  if (!goes_on()) return {};
  if (!is_counted_by_all(limits)) return explain_uncounted();
  const std::int64_t count = least_checks(limits);
  return {"ok", "",
          fmt::format("status {}, counted {}under {}", allowed_status_,
                      count == 0   ? ""
                      : count == 1 ? "once "
                                   : fmt::format("as {} hits ", count),
                      rules_where(limits, &WatchedLimit::has_grown))};
}

Verification::Step Verification::explain_uncounted() const {
  const WatchedLimits limits = watch_.limits();
  if (limits.empty()) {
    std::string remedy = "Compare the keys and the domain with `starling rules`, and look for `unlimited`.";
    if (const Json& missing = member_of(watch_.document(), "missing_keys"); !missing.empty())
      remedy = fmt::format("Rule {} also needs {}; give that as KEY=VALUE, as `starling rules` shows it.",
                           text_of(missing.front(), "rule"), list_of(missing.front(), "keys"));
    return {"failed", "no_rule",
            fmt::format("No rule limits a caller with these keys. {} {}", remedy, causes_.of_uncounted())};
  }
  if (allowed_status_ / 100 == 3 || allowed_status_ / 100 == 4)
    return {
        "unknown", "not_served",
        fmt::format(
            "The request got {} and was not counted, so it may have ended before the check. Give a URL and "
            "headers that reach the service; redirects are not followed. Otherwise: {}",
            allowed_status_, causes_.of_uncounted())};
  const std::string missed =
      rules_where(limits, [](const WatchedLimit& limit) { return !limit.has_grown(); });
  return {"failed", "not_counted",
          fmt::format("{} The request got {}, and was not counted under {}.", causes_.of_uncounted(),
                      allowed_status_, missed)};
}

Verification::Step Verification::check_reported() {
  if (std::ranges::none_of(watch_.limits(), awaits_report)) return check_failure_reported();
  watch_for(counts_arrive_within, [this] {
    const WatchedLimits limits = watch_.limits();
    return std::ranges::none_of(limits, is_open) && std::ranges::none_of(limits, lacks_cost);
  });
  const WatchedLimits limits = watch_.limits();
  if (const std::string rules = rules_where(limits, is_open); !rules.empty())
    return {"failed", "not_reported",
            fmt::format(
                "The gateway did not report the end of the call under {}. Add the report from its file in "
                "scripts/gateways. A report by a log also needs the node's --report-port.",
                rules)};
  if (const std::string rules = rules_where(limits, lacks_status); !rules.empty())
    return {"failed", "no_status",
            fmt::format("The call ended without a status, so it stays counted under {}. Let the gateway send "
                        "`status` with its report.",
                        rules)};
  if (const std::string rules = rules_where(limits, lacks_cost); !rules.empty()) {
    if (allowed_status_ >= 300)
      return {"unknown", "no_cost",
              fmt::format("The request got {}, which costs nothing. Send one that the service accepts.",
                          allowed_status_)};
    return {
        "failed", "no_cost",
        fmt::format("The call cost nothing under {}. Check that the rule has `expected_cost` or `lease`, "
                    "that this request's response contains a cost, and that the gateway reports it in the "
                    "rule's unit. Money also needs `prices`.",
                    rules)};
  }
  std::set<std::string> costs;
  for (const WatchedLimit& limit : limits)
    if (limit.cost)
      costs.insert(amount_of(
          {{"cost", static_cast<std::uint64_t>(*limit.cost)}, {"unit", member_of(limit.shown, "unit")}},
          "cost", true));
  return {"ok", "",
          fmt::format("the call ended{}{}", costs.empty() ? "" : " and cost ", fmt::join(costs, " and "))};
}

Verification::Step Verification::check_failure_reported() {
  if (const std::string rules = rules_where(watch_.limits(), std::not_fn(is_visible)); !rules.empty()) {
    const auto has_failure = [this] {
      return std::ranges::any_of(watch_.limits(), [](const WatchedLimit& limit) { return limit.failed > 0; });
    };
    if (allowed_status_ >= 400) watch_for(counts_arrive_within, has_failure);
    if (has_failure()) return {"ok", "", fmt::format("status {} has counted as a failure", allowed_status_)};
    if (allowed_status_ < 400 && std::ranges::any_of(watch_.limits(), is_visible))
      return {"skipped", "", fmt::format("not tested under {}; that needs a request that fails", rules)};
    return {
        "unknown", "failure_not_counted",
        fmt::format("Status {} was not counted under {}. If it is in `count_statuses`, the gateway does not "
                    "ask or does not report. Otherwise send a request that gets such a status.",
                    allowed_status_, rules)};
  }
  for (const Json& limit : member_of(watch_.document(), "limits"))
    if (flag_of(limit, "shared") && (limit.contains("costs") || limit.contains("running")))
      return {
          "skipped", "",
          fmt::format(
              "not tested under rule {}, which all callers share; `starling doctor` notices missing reports",
              text_of(limit, "rule"))};
  return {"skipped", "", "no rule needs a report"};
}

Verification::Step Verification::check_denied() {
  const WatchedLimits limits = watch_.limits();
  const std::string learning = rules_where(limits, is_learning);
  if (std::ranges::all_of(limits, is_learning))
    return {"failed", "learning",
            fmt::format("Nothing is denied, because the caller is ignored or in learning mode under {}. "
                        "`starling learning status` and `starling rules` show where that is set. `starling "
                        "enforce add` ends learning mode for one caller.",
                        learning)};
  // Nodes know that a short value is a secret only after they have counted by it.
  if (!is_counted_by_all(limits) || flag_of(limits.front().shown, "shared"))
    for (const auto& header : options_.request.options.headers) block_.hide_values_in(header.second);
  if (const auto begun = block_.begin(); !begun) {
    if (!is_refused_write(begun.error()) || !asking_.token_file.empty())
      return {"unknown", "not_blocked", fmt::format("The caller could not be blocked: {}.", begun.error())};
    const bool is_needed = options_.flood_count > 0 || std::ranges::none_of(limits, is_visible);
    return {is_needed ? "unknown" : "skipped", "no_write_access",
            "Blocking the caller needs write access. Add --token-file."};
  }
  http::ClientOptions options = options_.request.options;
  options.total_timeout = denial_arrives_within;
  options.ends_with_head = true;
  watch_for(spreads_within);
  const http::ClientResponse answer = send(options);
  if (!goes_on()) return {};
  if (has_passed(answer.status)) return explain_passed();
  // Some sites deny with 503 on purpose, as nginx's own limits do.
  if (answer.status >= 500 && (answer.status != 503 || headers_with(answer, {"ratelimit"}).empty()))
    return {"failed", "wrong_status",
            fmt::format(
                "The blocked caller got {} in place of a denial. Let the gateway pass on the node's "
                "429, and read its error log. nginx's auth_request needs deny_status=403 and an error_page.",
                answer.status)};
  denied_status_ = answer.status;
  const std::string headers = headers_with(answer, {"ratelimit", "retry-after"});
  return {
      "ok", "",
      fmt::format("status {}, with {}{}", answer.status, headers.empty() ? "no rate limit headers" : headers,
                  learning.empty() ? "" : "; still learning: " + learning)};
}

Verification::Step Verification::explain_passed() {
  if (const std::string timeout = causes_.about_timeout(); !timeout.empty())
    return {"failed", "passed",
            "The blocked caller passed, probably because the check timed out. " + timeout};
  // If the node has allowed the request, the caller's own limits have counted it.
  watch_.restart();
  block_.end();
  watch_for(spreads_within);
  if (is_counted_by_all(watch_.limits()))
    return {"unknown", "not_blocked",
            "The block did not apply to the request. Give only keys that the gateway sends together, as in "
            "one descriptor of Envoy, and check the cluster with `starling doctor`."};
  return {"failed", "passed",
          "The blocked caller passed. The gateway ignores the node's denial, or does not wait for it. Check "
          "its timeout, any dry run or shadow mode, and its error log."};
}

Verification::Step Verification::check_flood() {
  const std::int64_t count = options_.flood_count;
  if (std::string harm = block_.harm_of(count); !harm.empty())
    return {"unknown", "flood_unsafe", std::move(harm)};
  constexpr std::int64_t other_files = 32;
  if (raise_descriptors_limit() < static_cast<std::uint64_t>(count + other_files))
    return {"unknown", "too_few_files",
            "This process cannot open so many connections. Raise `ulimit -n`, or lower --flood."};
  http::ClientOptions options = options_.request.options;
  options.total_timeout = flood_ends_within + seconds(1);
  options.ends_with_head = true;
  std::int64_t denied = 0;
  std::int64_t passed = 0;
  std::int64_t refused = 0;
  causes_.on_flooding();
  const auto deadline = steady_clock::now() + flood_ends_within;
  const auto sent = http::fetch_many(
      options_.request.url, options, static_cast<std::size_t>(count),
      [&](const http::Fetched& answer) {
        ++(!answer                            ? refused
           : answer->status == denied_status_ ? denied
           : has_passed(answer->status)       ? passed
                                              : refused);
      },
      [&] { return passed == 0 && goes_on() && steady_clock::now() < deadline; });
  if (!sent) error_ = sent.error();
  const std::int64_t unanswered = count - denied - passed - refused;
  has_open_requests_ = unanswered > 0;
  if (passed > 0) {
    const std::string timeout = causes_.about_timeout();
    return {"failed", "flood_passed",
            fmt::format(
                "{} of the first {} answers came from the service, so the gateway fails open under load. {}",
                passed, count - unanswered,
                !timeout.empty() ? timeout
                                 : "Raise its limit of parallel checks, in Envoy the `circuit_breakers` of "
                                   "the node's cluster, and its timeout (docs/floods.md). If `starling "
                                   "nodes` shows a failed node, let the gateway retry at another.")};
  }
  if (unanswered > 0 || denied == 0)
    return {
        "unknown", "flood_unanswered",
        fmt::format(
            "Only {} of {} requests got a denial in {} s. Read the gateway's error log, or lower --flood.",
            denied, count, flood_ends_within.count())};
  // Under such a timeout, a flood holds only by luck.
  if (const std::int64_t ms = causes_.timeout_ms_of_flood(count);
      ms > 0 && milliseconds(ms) < busy_node_answers_within)
    return {
        "failed", "timeout_short",
        fmt::format(
            "None passed this time, but the gateway waits only {} ms for a check. A busy node takes longer. "
            "Set `timeout` in Envoy's rate limit filter, or `rateLimit.timeout` in Envoy Gateway, to 3s.",
            ms)};
  return {"ok", "",
          fmt::format("none of {} parallel requests passed{}", count,
                      refused == 0 ? "" : fmt::format("; {} got an error in place of the denial", refused))};
}

void Verification::send_and_count() {
  if (!goes_on()) return;
  causes_.on_sending();
  watch_.restart();
  allowed_status_ = send(options_.request.options).status;
  const auto is_counted = [this] { return is_counted_by_all(watch_.limits()); };
  watch_for(3 * spreads_within, is_counted);
  if (goes_on() && !is_counted() && !causes_.is_silent())
    watch_for(counts_arrive_within - 3 * spreads_within, is_counted);
  if (is_counted()) watch_for(spreads_within);  // a second check may have gone to another node
}

http::ClientResponse Verification::send(const http::ClientOptions& options) {
  http::Fetched answer;
  const auto sent = http::fetch_many(
      options_.request.url, options, 1, [&](const http::Fetched& each) { answer = each; },
      [this] {
        if (steady_clock::now() >= looked_at_ + look_interval) look();
        return goes_on();
      });
  if (goes_on() && (!sent || !answer)) error_ = sent ? answer.error() : sent.error();
  return answer.value_or(http::ClientResponse{});
}

void Verification::watch_for(milliseconds time, const std::function<bool()>& is_done) {
  for (const auto end = steady_clock::now() + time;
       goes_on() && !(is_done && is_done()) && steady_clock::now() < end;) {
    Interruption::sleep(look_interval);
    look();
  }
}

void Verification::look() {
  if (!goes_on()) return;
  if (const auto looked = watch_.look(); !looked) error_ = looked.error();
  looked_at_ = steady_clock::now();
}

bool Verification::goes_on() {
  if (Interruption::has_come() && error_.empty()) error_ = "interrupted";
  return error_.empty();
}

/// With 502 and 504, the gateway has tried to reach the service.
bool Verification::has_passed(int status) const {
  return status < 400 || status == 502 || status == 504 || status == allowed_status_;
}

}  // namespace starling::cli
