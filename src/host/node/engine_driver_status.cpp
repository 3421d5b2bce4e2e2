// What a node knows about its own health: the look that it takes once a second, its status and its counts.
#include <algorithm>
#include <cmath>
#include <utility>

#include "base/build.hpp"
#include "base/check.hpp"
#include "health/incident_texts.hpp"
#include "health/rule_advice.hpp"
#include "node/engine_driver.hpp"

namespace starling {
namespace {

constexpr std::uint64_t watch_every_ms = 1000;

}  // namespace

void EngineDriver::start_watch() {
  auto timer = std::make_unique<uv_timer_t>();
  STARLING_CHECK(uv_timer_init(loop_.get(), timer.get()) == 0);
  watch_timer_ = adopt(std::move(timer), this);
  watched_at_ = Loop::now();
  standstill_ = Standstill(clocks());
  update_figures(engine_->counts(), watched_at_);
  engine_->vitals().tend(figures_, watched_at_, *this);
  uv_timer_start(
      watch_timer_.get(),
      [](uv_timer_t* handle) {
        if (auto* self = static_cast<EngineDriver*>(handle->data)) self->watch();
      },
      watch_every_ms, watch_every_ms);
}

Standstill::Clocks EngineDriver::clocks() const {
  return {.now = Loop::now(),
          .cpu = Loop::cpu(),
          .idle = loop_.counts_idle_time() ? std::optional(loop_.idle()) : std::nullopt,
          .suspended = Loop::suspended()};
}

void EngineDriver::observe_totals(const EngineCounts& counts, Instant now) {
  sync_socket_.ask_kernel();
  heartbeat_socket_.ask_kernel();
  const auto dropped = [&](ErrorCode code) { return counts.dropped[static_cast<std::size_t>(code)]; };
  const auto both = [&](std::uint64_t UdpSocket::Counters::*field) {
    return sync_socket_.counters().*field + heartbeat_socket_.counters().*field;
  };
  const std::pair<Incident, std::uint64_t> totals[] = {
      {Incident::uncounted, counts.uncounted},
      {Incident::truncated, counts.truncated},
      {Incident::wrong_cluster, dropped(ErrorCode::wrong_cluster)},
      {Incident::wrong_protocol, dropped(ErrorCode::wrong_protocol)},
      {Incident::sealed, dropped(ErrorCode::sealed)},
      {Incident::not_sealed, dropped(ErrorCode::not_sealed)},
      {Incident::unknown_key, dropped(ErrorCode::unknown_key)},
      {Incident::bad_seal, dropped(ErrorCode::bad_seal)},
      {Incident::send_failed, both(&UdpSocket::Counters::send_failed)},
      {Incident::send_dropped, both(&UdpSocket::Counters::send_dropped)},
      {Incident::receive_dropped, both(&UdpSocket::Counters::receive_dropped)},
      {Incident::overrides_full, counts.overrides.refused_full},
      {Incident::overrides_clock, counts.overrides.refused_clock},
      {Incident::overrides_flawed, counts.overrides.refused_flawed},
      {Incident::overrides_unknown, counts.overrides.refused_unknown},
      {Incident::log_lost, log_->stats().dropped},
      {Incident::calls_unended, counts.calls.expired}};
  for (const auto& [incident, total] : totals) incidents_.observe(incident, total, now);
  if (const std::uint64_t total = unmatched_.mistakes(),
      told = incidents_.view(Incident::unmatched, now).total;
      total > told)
    report(Incident::unmatched, total - told, describe_unmatched(unmatched_.views(now)));
  if (look_) look_();
}

void EngineDriver::update_figures(const EngineCounts& counts, Instant now) {
  const double seconds = std::chrono::duration<double>(now - std::exchange(watched_at_, now)).count();
  const auto per_s = [&](std::uint64_t count) {
    return seconds > 0 ? static_cast<std::uint64_t>(std::llround(static_cast<double>(count) / seconds)) : 0;
  };
  const std::uint64_t decisions = counts.allowed + counts.denied + counts.exceeded;
  std::size_t memory_bytes = 0;
  (void)uv_resident_set_memory(&memory_bytes);  // stays 0 without /proc
  figures_ = {.uptime_ms = static_cast<std::uint64_t>((now - started_) / std::chrono::milliseconds(1)),
              .requests = sample_.requests(),
              .denied = counts.denied,
              .decisions_per_s = per_s(decisions - std::exchange(decisions_at_watch_, decisions)),
              .denied_per_s = per_s(counts.denied - figures_.denied),
              .counters = counts.counters_used,
              .counters_max = counts.counters_max,
              .memory_bytes = memory_bytes,
              .to_do = codes_to_do(advice_)};
}

void EngineDriver::watch() {
  const Instant now = Loop::now();
  const EngineCounts counts = engine_->counts();
  observe_totals(counts, now);
  const Standstill::Found found = standstill_.look(clocks());
  incidents_.add(Incident::stood_still,
                 static_cast<std::uint64_t>(found.stood / std::chrono::milliseconds(1)), now);
  if (found.is_overloaded) incidents_.add(Incident::loop_busy, 1, now);
  refused_.tend(now);
  const NodeStatus current = status();
  differing_rules_.look(current.peers, counts.rules_digest, now);
  advice_ = advice_of(current);
  update_figures(counts, now);
  engine_->vitals().tend(figures_, now, *this);
  log_due(incidents_, *log_, now);
  advice_log_.look(advice_, now);
  peer_log_.tend(now);
  if (denial_log_) denial_log_->tend(now, Loop::wall());
}

NodeStatus EngineDriver::status() const {
  const Instant now = Loop::now();
  const auto ms_since = [&](Instant then) {
    return std::chrono::duration_cast<std::chrono::milliseconds>(now - then).count();
  };
  NodeStatus status;
  status.name = name_;
  status.origin = origin_;
  status.counts_as = engine_->counts_as();
  status.cluster = options_.settings.cluster;
  status.uptime_ms = ms_since(started_);
  status.state = state();
  status.neighborhood = {.host = options_.settings.neighborhood_host,
                         .addresses = last_resolution_.endpoints,
                         .resolved_ms_ago = std::nullopt,
                         .errors = last_resolution_.errors,
                         .faults = last_resolution_.faults};
  if (last_resolved_) status.neighborhood.resolved_ms_ago = ms_since(*last_resolved_);
  status.listeners = {.sync = sync_socket_.local_endpoint(),
                      .heartbeat = heartbeat_socket_.local_endpoint(),
                      .http = http_,
                      .grpc = grpc_,
                      .admin = admin_};
  status.settings = options_.setting_views;
  status.rules = engine_->shared_rules();
  status.rules_from = options_.rules_from;
  status.reload_error = reload_error_;
  status.config_vanished = config_vanished_;
  status.reloads = reloads_;
  if (last_reload_) status.reloads.last_ms_ago = ms_since(*last_reload_);
  status.keys = keys_.status(options_.settings.key_file, now);
  status.counts = engine_->counts();
  status.sync_socket = sync_socket_.counters();
  status.heartbeat_socket = heartbeat_socket_.counters();
  status.peers = engine_->peers(now);
  status.log = log_->stats();
  for (std::size_t i = 0; i < incidents_count; ++i)
    status.incidents[i] = incidents_.view(static_cast<Incident>(i), now);
  status.decisions_failed = status[Incident::decisions_failed].total;
  status.refused = refused_.list();
  status.unmatched = unmatched_.views(now);
  status.unmatched_totals = unmatched_.totals();
  status.rules_differ_for = differing_rules_.lasted(now);
  status.missing_keys = missing_keys_.keys();
  status.untold_keys_requests = missing_keys_.requests();
  status.receive_buffer_bytes =
      std::min(sync_socket_.receive_buffer_bytes(), heartbeat_socket_.receive_buffer_bytes());
  status.software = build_version();
  if (keeper_) status.saved = keeper_->status(now);
  status.only_learns = engine_->only_learns(now, Loop::wall());
  status.listed_as = engine_->listed_as();
  status.tls = tls_;
  status.xds = xds_;
  status.wall = Loop::wall();
  status.is_waking = standstill_.is_waking(now);
  status.figures = figures_;
  status.figures.requests = sample_.requests();
  status.last_request = sample_.last(now);
  return status;
}

NodeCounts EngineDriver::counts() const {
  return NodeCounts{.name = name_,
                    .cluster = options_.settings.cluster,
                    .state = state(),
                    .engine = engine_->counts(),
                    .decisions_failed = incidents_.view(Incident::decisions_failed, Loop::now()).total,
                    .unmatched = unmatched_.totals(),
                    .rules = engine_->rule_tallies(),
                    .rules_count = engine_->rules().rules.size(),
                    .window_s_smallest = engine_->counts().window_s_smallest,
                    .peers = engine_->peers(Loop::now()),
                    .sync_socket = sync_socket_.counters(),
                    .heartbeat_socket = heartbeat_socket_.counters(),
                    .log = log_->stats(),
                    .dns_ok = dns_ok_,
                    .dns_failed = dns_failed_,
                    .reloads = reloads_,
                    .last_reload_ok = reload_error_.empty(),
                    .key_reloads = keys_.reloads(),
                    .last_key_reload_ok = keys_.last_reload_ok(),
                    .rules_since = rules_since_,
                    .decisions = decision_times_,
                    .saved = keeper_ ? keeper_->status(Loop::now()) : SavedCounts{},
                    .advice = advice_,
                    .stood_still_ms = incidents_.view(Incident::stood_still, Loop::now()).total,
                    .tls_failures = incidents_.view(Incident::tls_failed, Loop::now()).total,
                    .tls_valid_until_s = tls_.valid_until_s};
}

}  // namespace starling
