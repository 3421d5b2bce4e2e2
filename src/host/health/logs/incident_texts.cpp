#include "health/logs/incident_texts.hpp"

#include <chrono>
#include <string>
#include <string_view>

namespace starling {
namespace {

using std::chrono::seconds;

struct Words {
  LogLevel level = LogLevel::warn;
  seconds repeat_after{60};
  std::string_view text;  ///< empty: the code that reports the incident logs it itself
};

Words words_of(Incident incident) {
  switch (incident) {
    case Incident::decisions_failed:
      return {LogLevel::error, seconds(10),
              "requests could not be decided and were allowed, unless the gateway blocks requests on errors"};
    case Incident::truncated:
      return {LogLevel::warn, seconds(10),
              "requests were checked against only 128 limits, although more applied: send fewer descriptors, "
              "or let fewer rules match one"};
    case Incident::egress_limited:
      return {LogLevel::warn, seconds(60),
              "this node has more to send than --egress-limit allows, so its counts reach the peers late: "
              "raise it"};
    case Incident::dns_failed:
      return {LogLevel::warn, seconds(10), "DNS lookup of the neighborhood"};
    case Incident::accept_failed:
      return {LogLevel::error, seconds(10),
              "connections could not be accepted, usually because no file descriptors were left: raise "
              "LimitNOFILE= or ulimit -n"};
    case Incident::connections_refused:
      return {LogLevel::warn, seconds(10),
              "connections were closed to accept new ones, because the maximum number was open"};
    case Incident::requests_too_large:
      return {LogLevel::warn, seconds(10),
              "requests were refused, because they were too large or too many large ones "
              "came at once"};
    case Incident::checks_failed:
      return {LogLevel::warn, seconds(60),
              "checks could not be read, so their requests have passed unchecked or were refused"};
    case Incident::send_failed:
      return {LogLevel::warn, seconds(10),
              "the kernel refused to send datagrams: check that there is a route to every peer"};
    case Incident::send_dropped:
      return {LogLevel::warn, seconds(10), "datagrams were dropped because the send queue was full"};
    case Incident::clock_skew:
      return {LogLevel::warn, seconds(10),
              "clock skew: windows begin at different times on different nodes; check time synchronisation "
              "(NTP)"};
    case Incident::wrong_cluster:
      return {LogLevel::warn, seconds(60),
              "datagrams from nodes with another --cluster name were dropped: `starling status` lists the "
              "senders"};
    case Incident::wrong_protocol:
      return {
          LogLevel::warn, seconds(60),
          "datagrams from nodes of an unsupported version were dropped: `starling status` says how to go on"};
    case Incident::sealed:
      return {LogLevel::warn, seconds(60),
              "sealed (encrypted) datagrams were dropped because this node has no keys: `starling status` "
              "lists the senders"};
    case Incident::not_sealed:
      return {LogLevel::warn, seconds(60),
              "datagrams that were not sealed (encrypted) were dropped: `starling status` lists the senders"};
    case Incident::unknown_key:
      return {LogLevel::warn, seconds(60),
              "datagrams sealed with keys that this node does not have were dropped: `starling status` lists "
              "the keys and the senders"};
    case Incident::bad_seal:
      return {LogLevel::warn, seconds(60),
              "datagrams that could not be unsealed (decrypted) were dropped: `starling status` lists the "
              "senders"};
    case Incident::peer_table_full:
      return {LogLevel::error, seconds(10), "peer table full: new addresses are ignored"};
    case Incident::own_origin_from_afar:
      return {LogLevel::error, seconds(10),
              "another sender uses this node's identity (origin) for its counts; they are dropped"};
    case Incident::override_weak:
      return {LogLevel::warn, seconds(10), "an override has less effect than it says"};
    case Incident::override_orphaned:
      return {
          LogLevel::warn, seconds(10),
          "an override is for a rule that this node does not have; it applies on nodes that have the rule"};
    case Incident::loop_busy:
      return {LogLevel::warn, seconds(60),
              "the event loop was busy for more than 90 % of a second, so responses are late: `starling "
              "status` says what helps"};
    case Incident::unmatched:
      return {LogLevel::warn, seconds(600), "requests matched no rule, so nothing limited them"};
    case Incident::forwarded_ignored:
      return {LogLevel::warn, seconds(600),
              "checks had an X-Forwarded-For header, but --trusted-hops is 0: all clients behind a proxy "
              "share one client_ip"};
    case Incident::calls_unended:
      return {LogLevel::warn, seconds(600),
              "calls were over only by their `lease`, because no gateway reported their end; until then they "
              "counted as running"};
    case Incident::calls_lapsed:
      return {LogLevel::warn, seconds(600),
              "calls lost their slots, because their gateway stopped renewing them and reported no end"};
    case Incident::unpriced:
      return {LogLevel::warn, seconds(60),
              "calls were charged the highest prices, because `prices` lacks their model"};
    case Incident::strict_passed:
      return {LogLevel::warn, seconds(60),
              "requests passed a strict limit without a proof, because a node or its counts were missing"};
    case Incident::sent_names_full:
      return {LogLevel::warn, seconds(60), "requests send limits under more than 10000 names"};
    case Incident::reports_refused:
      return {LogLevel::warn, seconds(60), "reports of calls were refused, in whole or in part"};
    default:
      return {};
  }
}

}  // namespace

void log_due(Incidents& incidents, Incident incident, Logger& log, Instant now) {
  const Words words = words_of(incident);
  if (words.text.empty()) return;
  const auto due = incidents.due(incident, words.repeat_after, now);
  if (!due) return;
  if (due->detail.empty())
    log.log(words.level, {{"count", due->count}}, "{}", words.text);
  else
    log.log(words.level, {{"count", due->count}}, "{}: {}", words.text, due->detail);
}

void log_due(Incidents& incidents, Logger& log, Instant now) {
  for (std::size_t i = 0; i < incidents_count; ++i) log_due(incidents, static_cast<Incident>(i), log, now);
}

}  // namespace starling
