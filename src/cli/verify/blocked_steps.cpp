#include "cli/verify/blocked_steps.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "cli/verify/answer_form.hpp"
#include "cli/verify/interruption.hpp"
#include "http/handler.hpp"
#include "http/query.hpp"
#include "io/descriptors.hpp"

namespace starling::cli {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using std::chrono::steady_clock;

/// As in the node's advice `gateway_timeout`.
constexpr milliseconds busy_node_answers_within{500};
/// Also if it first has to wait for a processor.
constexpr milliseconds idle_node_answers_within{10};
constexpr seconds denial_arrives_within{15};
constexpr seconds flood_ends_within{40};
/// A balancer that chooses at random leaves out one of four replicas in 0.3 % of the runs.
constexpr std::int64_t blocked_requests_count = 20;
/// Below this, no node holds hits back for longer than `spreads_within`.
constexpr std::int64_t small_table_rows_max = 1000;

TestRequest with_forged_address(TestRequest request) {
  const std::string forged = "192.0.2.255";  // of RFC 5737, so no client has it
  for (auto& [name, value] : request.options.headers)
    if (http::equals_ignoring_case(name, "x-forwarded-for")) value.insert(0, forged + ", ");
  for (const char* name : {"X-Forwarded-For", "X-Real-IP"})
    if (!request.options.has_header(name)) request.options.headers.emplace_back(name, forged);
  return request;
}

/// A load balancer passes these headers on, so a gateway that trusts the balancer may believe them.
TestRequest with_forged_target(TestRequest request) {
  const auto forge = [&](const char* name, const char* value) {
    if (!request.options.has_header(name)) request.options.headers.emplace_back(name, value);
  };
  forge("X-Forwarded-Host", "starling-verify.invalid");
  forge("X-Forwarded-Uri", "/starling-verify");
  forge("X-Forwarded-Method", request.options.method == "GET" ? "HEAD" : "GET");
  return request;
}

}  // namespace

BlockedSteps::BlockedSteps(const Asking& asking, Probe& probe, std::vector<std::string>& untested)
    : probe_(probe),
      untested_(untested),
      block_(asking, probe.options().caller),
      has_token_(!asking.token_file.empty()) {}

void BlockedSteps::end() {
  // Requests that the gateway still holds would otherwise pass, count, and perhaps begin a ban.
  if (has_open_requests_) Interruption::sleep(seconds(3));
  block_.end();
}

VerifyStep BlockedSteps::check_denied(const http::ClientResponse& allowed, const Json& status) {
  allowed_ = allowed;
  are_counts_late_ = number_of(status, "cluster_size") > 1 &&
                     number_of(member_of(status, "counters"), "used") > small_table_rows_max;
  const WatchedLimits limits = probe_.watch().limits();
  const std::string learning = rules_where(limits, is_learning);
  if (std::ranges::all_of(limits, is_learning))
    return {"failed", "learning",
            fmt::format("Nothing is denied, because the caller is ignored or in learning mode under {}. "
                        "`starling learning status` and `starling rules` show where that is set. `starling "
                        "enforce add` ends learning mode for one caller.",
                        learning)};
  // Nodes know that a short value is a secret only after they have counted by it.
  if (!is_counted_by_all(limits) || flag_of(limits.front().shown, "shared"))
    for (const auto& header : probe_.options().request.options.headers) block_.hide_values_in(header.second);
  std::set<std::string> own_rules;
  for (const WatchedLimit& limit : limits)
    if (!flag_of(limit.shown, "shared")) own_rules.insert(limit.rule);
  probe_.side_costs().begin(std::move(own_rules));
  probe_.causes().on_flooding();
  for (const auto part : {&BlockedSteps::begin_block, &BlockedSteps::check_first_denial,
                          &BlockedSteps::check_release, &BlockedSteps::check_replicas})
    if (VerifyStep step = (this->*part)(); step.result != "ok" || !probe_.goes_on()) return step;
  if (const std::int64_t ms = probe_.causes().timeout_ms_of_flood(blocked_count_);
      ms > 0 && milliseconds(ms) < idle_node_answers_within)
    return {"unknown", "timeout_short",
            fmt::format(
                "None passed this time, but a gateway waits only {} ms for a check. Set `timeout` in Envoy's "
                "rate limit filter to 3s.",
                ms)};
  const std::string headers = headers_with(denial_, {"ratelimit", "retry-after", "grpc-status"});
  return {"ok", "",
          fmt::format("{0} of {0} got status {1}, with {2}{3}", blocked_count_, denial_.status,
                      headers.empty() ? "no rate limit headers" : headers,
                      learning.empty() ? "" : "; still learning: " + learning)};
}

VerifyStep BlockedSteps::begin_block() {
  block_ends_ = steady_clock::now() + CallerBlock::lifetime;
  if (const auto begun = block_.begin(); !begun) {
    if (!is_refused_write(begun.error()) || has_token_)
      return {"unknown", "not_blocked", fmt::format("The caller could not be blocked: {}.", begun.error())};
    const bool is_needed =
        probe_.options().flood_count > 0 || std::ranges::none_of(probe_.watch().limits(), is_visible);
    return {is_needed ? "unknown" : "skipped", "no_write_access",
            "Blocking the caller needs write access. Add --token-file."};
  }
  probe_.watch_for(spreads_within);
  probe_.side_costs().after(blocked_count_);  // after `check_release`, that is its one request
  probe_.causes().on_sending();
  blocked_count_ = 0;
  return {"ok", "", ""};
}

VerifyStep BlockedSteps::check_first_denial() {
  denial_ = send_blocked(probe_.options().request);
  if (!probe_.goes_on()) return {};
  const bool is_named = denial_.status == probe_.options().deny_status || has_form_of_denial(denial_);
  if (AnswerForm::of(denial_) == AnswerForm::of(allowed_) || (!is_named && has_passed(denial_)))
    return explain_passed(denial_);
  if (!is_named && denial_.status >= 500)
    return {"failed", "wrong_status",
            fmt::format(
                "The blocked caller got {} in place of a denial. Let the gateway pass on the node's "
                "429, and read its error log. nginx's auth_request needs deny_status=403 and an error_page.",
                denial_.status)};
  if (!is_named)
    return {"unknown", "denial_unknown",
            fmt::format("The blocked caller got {0}, which may be the service's own answer. If your gateway "
                        "denies in that way, add "
                        "--deny-status {0}. Otherwise it ignores the denial.",
                        denial_.status)};
  measure_side_costs(1);
  return {"ok", "", ""};
}

VerifyStep BlockedSteps::check_release() {
  if (denial_.status == 429 && !headers_with(denial_, {"ratelimit"}).empty()) return {"ok", "", ""};
  block_.end();
  probe_.watch_for(spreads_within);
  // With a spent limit, the request would prove nothing and could begin a ban.
  if (std::ranges::any_of(probe_.watch().limits(), [](const WatchedLimit& limit) {
        return !is_learning(limit) && text_of(limit.shown, "denial") != "none";
      }))
    untested_.push_back(fmt::format("whether the {} is the service's own", denial_.status));
  else if (AnswerForm::of(probe_.send(probe_.options().request)) == AnswerForm::of(denial_))
    return {"unknown", "denial_unknown",
            fmt::format("The request gets {} also without the block, so that may be the service's own "
                        "answer. Send one that the service accepts each time.",
                        denial_.status)};
  const VerifyStep blocked = begin_block();
  return blocked.result == "ok" ? check_first_denial() : blocked;
}

VerifyStep BlockedSteps::check_replicas() {
  SideCosts::Room room = probe_.side_costs().room(SideCosts::For::few);
  for (int batch = 0; batch < 2 && blocked_count_ < blocked_requests_count && room.requests_count > 0;
       ++batch) {
    const std::int64_t count = std::min(blocked_requests_count - blocked_count_, room.requests_count);
    const std::int64_t sent_before = blocked_count_;
    const auto deadline = steady_clock::now() + counts_arrive_within;  // later steps need the block too
    for (std::int64_t i = 0; i < count && probe_.goes_on() && steady_clock::now() < deadline; ++i) {
      const http::ClientResponse answer = send_blocked(probe_.options().request);
      if (AnswerForm::of(answer) == AnswerForm::of(denial_) || !probe_.goes_on()) continue;
      if (has_passed(answer)) return explain_passed(answer);
      return {"unknown", "denial_unknown",
              fmt::format(
                  "Blocked request {} got {} instead of {}. Test each replica of the gateway with --resolve.",
                  blocked_count_, answer.status, denial_.status)};
    }
    measure_side_costs(blocked_count_ - sent_before);
    room = probe_.side_costs().room(SideCosts::For::few);
    if (blocked_count_ < sent_before + count) room = {.requests_count = 0, .reason = "It denies too slowly"};
    // The rest follows only if the first cost was another caller's request.
    if (room.requests_count < blocked_requests_count) break;
  }
  if (blocked_count_ < blocked_requests_count)
    untested_.push_back(fmt::format("each replica of the gateway. {}", room.reason));
  if (await_denials(blocked_count_)) return {"ok", "", ""};
  return {"unknown", "denied_elsewhere",
          fmt::format("The blocked caller got {}, but the nodes have not denied all these requests. Look for "
                      "another limit, a cache, or a gateway that fails closed.",
                      denial_.status)};
}

VerifyStep BlockedSteps::explain_passed(const http::ClientResponse& answer) {
  // A gateway that does not wait answers before the node has seen the check.
  const bool has_node_denied = await_denials(1);
  if (const std::string timeout = probe_.causes().about_timeout(); !timeout.empty())
    return {"failed", "passed",
            "The blocked caller passed, probably because the check timed out. " + timeout};
  if (blocked_count_ > 1)
    return {"failed", "passed",
            fmt::format("Blocked request {} passed, after the others were denied. A replica of the gateway "
                        "lacks the check, or asks a node outside this cluster. Test each with --resolve.",
                        blocked_count_)};
  // If the node has allowed the request, the caller's own limits have counted it.
  probe_.watch().restart();
  block_.end();
  probe_.watch_for(spreads_within);
  if (is_counted_by_all(probe_.watch().limits()))
    return {"unknown", "not_blocked",
            "The block did not apply to the request. Give only keys that the gateway sends together, as in "
            "one descriptor of Envoy, and check the cluster with `starling doctor`."};
  if (!has_node_denied || may_be_cached(answer))
    return {"unknown", "answered_elsewhere",
            "The blocked caller passed, but this cluster may not have been asked. A cache has answered, a "
            "replica of the gateway lacks the check, "
            "or it asks a node outside this cluster. Choose a URL that is not cached, and test each replica "
            "with --resolve."};
  return {"failed", "passed",
          "The blocked caller passed. The gateway ignores the node's denial, or does not wait for it. Check "
          "its timeout, any dry run or shadow mode, and its error log."};
}

VerifyStep BlockedSteps::check_bypass() {
  const SideCosts::Room room = probe_.side_costs().room(SideCosts::For::few);
  if (room.requests_count < 3) {
    untested_.emplace_back("whether a client can escape the limit");
    return {"skipped", "", room.reason};
  }
  // A block also denies `hits=0`, so only the domain shows that the client's query reaches the node.
  TestRequest with_query = probe_.options().request;
  http::append_query_parameter(with_query.url.target, "hits", "0");
  http::append_query_parameter(with_query.url.target, "domain", "starling-verify");
  const http::ClientResponse answer = send_blocked(with_query);
  if (AnswerForm::of(answer) != AnswerForm::of(denial_))
    return {has_passed(answer) ? "failed" : "note", "query_forwarded",
            fmt::format(
                "With hits=0&domain=starling-verify in its URL, the blocked caller got {}. The gateway must "
                "not pass the client's query on to the node: compare it with its file in "
                "/usr/share/starling/scripts/gateways.",
                answer.status)};
  // This machine may be in a network that the gateway rightly trusts.
  if (AnswerForm::of(send_blocked(with_forged_address(probe_.options().request))) != AnswerForm::of(denial_))
    return {"note", "address_forged",
            "With a forged X-Forwarded-For and X-Real-IP, the blocked caller was not denied. Unless the "
            "gateway should trust this machine as a proxy, "
            "every client can choose its address (/usr/share/starling/docs/gateways.md)."};
  if (!await_denials(blocked_count_))
    return {"note", "denied_elsewhere",
            "The forged requests were denied, but not by the nodes. Read the gateway's log."};
  if (passes_with_made_up_key())
    return {
        "note", "key_made_up",
        "With a made-up X-Api-Key, the blocked caller passed. Count by API keys only after the gateway has "
        "verified them, and keep a limit for each address (/usr/share/starling/docs/gateways.md)."};
  if (room.requests_count < 4)
    untested_.emplace_back("whether a client can choose its host, path or method");
  else if (passes_with_forged_target())
    return {"note", "target_forged",
            "With a forged X-Forwarded-Host, X-Forwarded-Uri and X-Forwarded-Method, the blocked caller "
            "passed. Unless the gateway should trust this machine as a proxy, every client can choose the "
            "host, path or method that rules see (/usr/share/starling/docs/load-balancers.md)."};
  return {"ok", "", "denied also with a forged X-Forwarded-For, and with Starling's parameters in the URL"};
}

bool BlockedSteps::passes_with_forged_target() {
  // A site may also refuse these headers, or close the connection. That is no escape.
  const http::Fetched answer = probe_.try_to_send(as_blocked(with_forged_target(probe_.options().request)));
  return answer && AnswerForm::of(*answer) != AnswerForm::of(denial_) && has_passed(*answer);
}

bool BlockedSteps::passes_with_made_up_key() {
  TestRequest request = probe_.options().request;
  const std::string key =
      fmt::format("starling-verify-{}", std::chrono::system_clock::now().time_since_epoch() / seconds(1));
  // Another key in its place would be another caller, whom the service would have to serve or refuse.
  if (!request.options.has_header("X-Api-Key") && request.is_safe_to_repeat()) {
    request.options.headers.emplace_back("X-Api-Key", key);
    const http::Fetched answer = probe_.try_to_send(as_blocked(request));
    if (answer && AnswerForm::of(*answer) == AnswerForm::of(denial_)) return false;
    if (answer && has_passed(*answer)) return true;
  }
  // A site may refuse or drop an unknown key before the check, or after it.
  untested_.emplace_back("whether a made-up API key passes");
  return false;
}

VerifyStep BlockedSteps::check_flood() {
  const std::int64_t count = probe_.options().flood_count;
  const SideCosts::Room room = probe_.side_costs().room(SideCosts::For::flood);
  if (room.requests_count < count) {
    const std::string remedy = fmt::format(
        "{}. If the gateway sends all keys together, you can instead add that rule's keys to the command",
        room.requests_count > 0 ? fmt::format("Use at most --flood {}", room.requests_count)
                                : "Leave out --flood");
    if (!room.is_for_traffic)
      return {"unknown", "flood_unsafe",
              fmt::format("{}, so the flood could lock out other callers. {}.", room.reason, remedy)};
    untested_.push_back(fmt::format("the flood. {}. {}", room.reason, remedy));
    return {"skipped", "flood_unsafe", room.reason};
  }
  if (steady_clock::now() + flood_ends_within + denial_arrives_within > block_ends_)
    return {"unknown", "flood_unsafe",
            "The gateway denies so slowly that the block could end during the flood. Leave out --flood."};
  constexpr std::int64_t other_files = 32;
  if (raise_descriptors_limit() < static_cast<std::uint64_t>(count + other_files))
    return {"unknown", "too_few_files",
            "This process cannot open so many connections. Raise `ulimit -n`, or lower --flood."};
  http::ClientOptions options = probe_.options().request.options;
  options.total_timeout = flood_ends_within + seconds(1);
  options.ends_with_head = true;
  // After `Connection: close`, a busy Envoy drops a response that it could not write within a second.
  if (!options.has_header("Connection")) options.headers.emplace_back("Connection", "keep-alive");
  std::int64_t denied = 0;
  std::int64_t passed = 0;
  std::int64_t refused = 0;
  int odd_status = 0;
  const std::int64_t denials_before = probe_.causes().growth_of("denied");
  probe_.causes().on_flooding();
  const auto deadline = steady_clock::now() + flood_ends_within;
  const auto sent = http::fetch_many(
      probe_.options().request.url, options, static_cast<std::size_t>(count),
      [&](const http::Fetched& answer) {
        if (answer && AnswerForm::of(*answer) == AnswerForm::of(denial_))
          ++denied;
        else if (answer && has_passed(*answer))
          ++passed;
        else if (++refused; answer && answer->status < 500 && answer->status != 408 && answer->status != 429)
          odd_status = answer->status;
      },
      [&] { return passed == 0 && probe_.goes_on() && steady_clock::now() < deadline; });
  if (!sent) probe_.fail(sent.error());
  const std::int64_t unanswered = count - denied - passed - refused;
  has_open_requests_ = unanswered > 0;
  if (passed > 0) {
    const std::string timeout = probe_.causes().about_timeout();
    return {
        "failed", "flood_passed",
        fmt::format(
            "{} of the first {} answers came from the service, so the gateway fails open under load. {}",
            passed, count - unanswered,
            !timeout.empty() ? timeout
                             : "Raise its limit of parallel checks, in Envoy the `circuit_breakers` of "
                               "the node's cluster, and its timeout (/usr/share/starling/docs/floods.md). "
                               "If `starling nodes` shows a failed node, let the gateway retry at another.")};
  }
  if (odd_status != 0)
    return {"unknown", "denial_unknown",
            fmt::format("Some parallel requests got {}, which may be the service's own answer. Read its log.",
                        odd_status)};
  // The nginx module repeats a denial while its node is behind, so the nodes need not see all.
  if (unanswered > 0 || denied == 0 || !await_denials(denials_before + 1))
    return {
        "unknown", "flood_unanswered",
        fmt::format(
            "Only {} of {} requests got a denial in {} s. Read the gateway's error log, or lower --flood.",
            denied, count, flood_ends_within.count())};
  // Under such a timeout, a flood holds only by luck.
  if (const std::int64_t ms = probe_.causes().timeout_ms_of_flood(count);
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

http::ClientResponse BlockedSteps::send_blocked(TestRequest request) {
  return probe_.send(as_blocked(std::move(request)));
}

TestRequest BlockedSteps::as_blocked(TestRequest request) {
  if (probe_.goes_on() && steady_clock::now() + denial_arrives_within > block_ends_)
    probe_.fail(
        "the gateway denies so slowly that the caller's block would end first; read the gateway's error log");
  request.options.total_timeout = denial_arrives_within;
  request.options.ends_with_head = true;
  ++blocked_count_;
  return request;
}

bool BlockedSteps::await_denials(std::int64_t count) {
  // Nodes count a check that sends its cost with a descriptor as exceeded, and tell no peer how many.
  const auto has_all = [&] {
    return probe_.causes().growth_of(probe_.options().hits == 1 ? "denied" : "requests") >= count;
  };
  probe_.watch_for(4 * spreads_within, has_all);
  return has_all();
}

void BlockedSteps::measure_side_costs(std::int64_t requests_count) {
  probe_.watch_for(are_counts_late_ ? counts_arrive_within : spreads_within);
  probe_.side_costs().after(requests_count);
}

/// With 502 and 504, the gateway has tried to reach the service.
bool BlockedSteps::has_passed(const http::ClientResponse& answer) const {
  return answer.status < 300 || answer.status == 502 || answer.status == 504 ||
         AnswerForm::of(answer) == AnswerForm::of(allowed_);
}

}  // namespace starling::cli
