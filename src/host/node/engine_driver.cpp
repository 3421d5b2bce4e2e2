#include "node/engine_driver.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sodium.h>

#include <algorithm>
#include <array>
#include <new>
#include <utility>

#include "base/check.hpp"
#include "base/shown_text.hpp"
#include "config/key_file.hpp"
#include "config/node_name.hpp"
#include "discovery/own_addresses.hpp"
#include "health/incident_texts.hpp"
#include "health/override_texts.hpp"
#include "health/rule_advice.hpp"
#include "node/engine_options.hpp"

namespace starling {
namespace {

/// Time for which an address stays listed while later DNS answers are incomplete and lack it.
constexpr Duration listed_for = std::chrono::seconds(60);

constexpr std::array<Duration, 12> decision_time_bounds{
    std::chrono::nanoseconds(250),  std::chrono::nanoseconds(500), std::chrono::microseconds(1),
    std::chrono::nanoseconds(2500), std::chrono::microseconds(5),  std::chrono::microseconds(10),
    std::chrono::microseconds(25),  std::chrono::microseconds(50), std::chrono::microseconds(100),
    std::chrono::microseconds(500), std::chrono::milliseconds(2),  std::chrono::milliseconds(10)};

std::string to_text(OriginId origin) {
  return fmt::format("{:016x}", origin.value);
}

std::uint64_t random_u64() {
  STARLING_CHECK(sodium_init() >= 0);  // also selects the fastest implementation for this processor
  std::uint64_t value = 0;
  while (value == 0) randombytes_buf(&value, sizeof value);
  return value;
}

}  // namespace

EngineDriver::EngineDriver(Loop& loop, Options options, Log log)
    : loop_(loop),
      options_(std::move(options)),
      log_(std::move(log)),
      peer_log_(log_),
      name_(node_name_of(options_.settings)),
      started_(Loop::now()),
      origin_{random_u64()},
      sync_socket_(loop, *this),
      heartbeat_socket_(loop, *this),
      timer_(loop, *this),
      rules_since_(Loop::wall()),
      decision_times_(decision_time_bounds) {}

EngineDriver::~EngineDriver() = default;

tl::expected<void, std::string> EngineDriver::open(UdpSocket& socket, std::uint16_t port,
                                                   std::string_view setting) {
  const Settings& settings = options_.settings;
  Endpoint endpoint{.address = settings.bind.value_or(Address{}), .port = port};
  auto opened = socket.open(endpoint);
  if (!opened && !settings.bind && opened.error() != UV_EADDRINUSE) {
    endpoint.address = Address::v4(0, 0, 0, 0);  // this machine has no IPv6
    opened = socket.open(endpoint);
  }
  if (!opened)
    return tl::unexpected(
        fmt::format("--{}: cannot listen on UDP {}: {}; is another node running there? choose another "
                    "--{} or --bind",
                    setting, endpoint.to_string(), uv_strerror(opened.error()), setting));
  log_->info({{"udp", socket.local_endpoint().to_string()},
              {"receive_buffer_bytes", socket.receive_buffer_bytes()},
              {"wanted_bytes", UdpSocket::receive_buffer_bytes_wanted}},
             "listening {}", setting);
  if (socket.receive_buffer_bytes() < UdpSocket::receive_buffer_bytes_wanted)
    log_->debug(
        "the kernel granted a smaller receive buffer than wanted; net.core.rmem_max={} would grant all of it",
        UdpSocket::receive_buffer_bytes_wanted);
  return {};
}

tl::expected<void, std::string> EngineDriver::start() {
  const Settings& settings = options_.settings;
  if (auto opened = open(sync_socket_, settings.sync_port, "sync-port"); !opened) return opened;
  if (auto opened = open(heartbeat_socket_, settings.heartbeat_port, "heartbeat-port"); !opened)
    return opened;
  started_ = Loop::now();
  // The tables are allocated at their full size, so that they never grow under load. More counters than the
  // machine has memory for fail here.
  try {
    EngineOptions engine = engine_options(settings, {.origin = origin_,
                                                     .seed = random_u64(),
                                                     .node_name = name_,
                                                     .sync_port = sync_socket_.local_endpoint().port,
                                                     .has_neighborhood = !settings.neighbors.empty()});
    engine.keys = options_.keys;
    engine_ = std::make_unique<Engine>(std::move(engine), options_.rules, started_);
  } catch (const std::bad_alloc&) {
    return tl::unexpected(fmt::format("--max-counters: cannot reserve memory for {} counters; choose fewer",
                                      settings.max_counters));
  }
  if (!settings.state_dir.empty()) {
    keeper_ = std::make_unique<StateKeeper>(loop_, *engine_,
                                            StateKeeper::Options{.directory = settings.state_dir,
                                                                 .node_name = name_,
                                                                 .origin = origin_,
                                                                 .interval = settings.state_interval},
                                            log_);
    keeper_->read();
    keeper_->start();
  }
  engine_->begin_join(Loop::now());

  auto prepare = std::make_unique<uv_prepare_t>();
  STARLING_CHECK(uv_prepare_init(loop_.get(), prepare.get()) == 0);
  before_sleep_ = adopt(std::move(prepare), this);
  uv_prepare_start(before_sleep_.get(), [](uv_prepare_t* handle) {
    if (auto* self = static_cast<EngineDriver*>(handle->data)) self->before_sleep();
  });
  if (!settings.neighbors.empty())
    resolver_ = std::make_unique<Resolver>(loop_,
                                           Resolver::Options{.neighbors = settings.neighbors,
                                                             .dns_servers = settings.dns_servers,
                                                             .interval = settings.resolve_interval,
                                                             .seed = random_u64()},
                                           static_cast<Resolver::Listener&>(*this));
  log_->info({{"name", name_},
              {"origin", to_text(origin_)},
              {"cluster", settings.cluster},
              {"neighborhood",
               settings.neighborhood_host.empty() ? "none (a cluster of one)" : settings.neighborhood_host},
              {"rules", options_.rules.rules.size()},
              {"from", options_.rules_from}},
             "node");
  if (settings.log_denials && log_->should_log(LogLevel::info))
    denial_log_ = std::make_unique<DenialLog>(log_, settings.secret_keys);
  compare_keys();
  start_watch();
  const bool beyond_loopback = !settings.bind || !settings.bind->is_loopback();
  if (!options_.keys.keys.empty())
    log_->info({{"keys", to_text(options_.keys)}, {"from", settings.key_file}}, "gossip keys");
  if (beyond_loopback && !settings.neighbors.empty() && !options_.keys.seals())
    log_->warn("gossip is not encrypted: make sure that only nodes of this cluster can reach UDP {} and {}",
               settings.sync_port, settings.heartbeat_port);
  options_.keys = {};  // the engine has them
  return {};
}

Decision EngineDriver::decide_by_hand(const Request& request) {
  const Instant now = Loop::now();
  wall_ = Loop::wall();
  const CountedDecision decision = engine_->decide(request, now, wall_, BeginsCall::no);
  if (denial_log_) denial_log_->on_decision(request, decision, engine_->rules(), now, wall_);
  return decision;
}

Decision EngineDriver::peek(const Request& request) {
  wall_ = Loop::wall();
  return engine_->peek(request, Loop::now(), wall_);
}

void EngineDriver::send(Port via, const Endpoint& to, std::span<const std::byte> datagram) {
  (via == Port::sync ? sync_socket_ : heartbeat_socket_).send(to, datagram);
}

void EngineDriver::on_datagram(UdpSocket& socket, const Endpoint& from, std::span<const std::byte> bytes) {
  const Port port = &socket == &sync_socket_ ? Port::sync : Port::heartbeat;
  engine_busy_ = true;
  heard_ = true;
  const WallTime wall = caught_up_by_ ? *caught_up_by_ : Loop::wall();
  const auto outcome = engine_->on_datagram(from, port, bytes, Loop::now(), wall, *this);
  if (!outcome) refused_.on_refused(outcome.error(), from, port, Loop::now());
  if (outcome && port == Port::heartbeat) refused_.on_heartbeat(from);
  // DNS also lists this node, so it receives its own heartbeats all the time.
  if (!outcome && outcome.error().code != ErrorCode::from_self && log_->should_log(LogLevel::debug))
    log_->debug({{"address", from.to_string()},
                 {"reason", starling::name(outcome.error().code)},
                 {"detail", outcome.error().detail}},
                "dropped datagram");
  engine_busy_ = false;
}

void EngineDriver::on_timer() {}  // the timer only wakes the loop; `before_sleep` runs next

void EngineDriver::before_sleep() {
  if (!std::exchange(caught_up_, false)) catch_up_after_ = catch_up_after_min;  // a short iteration
  decisions_to_catch_up_ = catch_up_after_;
  const Instant now = Loop::now();
  if (engine_->next_deadline() <= now) {
    engine_busy_ = true;
    engine_->on_tick(now, Loop::wall(), *this);
    engine_busy_ = false;
  }
  const Instant deadline = engine_->next_deadline();
  standstill_.on_turn(now, deadline);
  timer_.arm(deadline);
}

void EngineDriver::catch_up(WallTime wall) noexcept {
  decisions_to_catch_up_ = catch_up_after_;
  if (engine_busy_) return;
  caught_up_ = true;
  heard_ = false;
  caught_up_by_ = wall;  // the next decisions use the same reading of the clock
  sync_socket_.receive_waiting();
  caught_up_by_.reset();
  catch_up_after_ = heard_ ? catch_up_after_min : std::min(2 * catch_up_after_, catch_up_after_max);
  decisions_to_catch_up_ = catch_up_after_;
  engine_busy_ = true;
  engine_->send_urgent(Loop::now(), wall, *this);
  engine_busy_ = false;
}

void EngineDriver::on_resolution(const Resolution& resolution) {
  const bool asks_dns = std::any_of(options_.settings.neighbors.begin(), options_.settings.neighbors.end(),
                                    [](const Neighbor& neighbor) { return !neighbor.address; });
  if (!resolution.early && asks_dns) ++(resolution.found_all() ? dns_ok_ : dns_failed_);
  if (!resolution.early) log_resolution(resolution);
  const Instant now = Loop::now();
  if (resolution.complete) last_listed_.clear();
  for (const Endpoint& endpoint : resolution.endpoints) last_listed_[endpoint] = now;
  // An incomplete answer does not remove the addresses of a complete one at once. They expire instead.
  std::erase_if(last_listed_, [&](const auto& item) { return now - item.second > listed_for; });
  // If there are too many, only the addresses of this answer stay.
  if (last_listed_.size() > endpoints_max)
    std::erase_if(last_listed_, [&](const auto& item) { return item.second != now; });
  if (!resolution.early) {
    last_resolution_.errors = resolution.errors;
    last_resolution_.faults = resolution.faults;
  }
  last_resolution_.endpoints.clear();
  for (const auto& [endpoint, when] : last_listed_) last_resolution_.endpoints.push_back(endpoint);
  if (resolution.complete || !resolution.endpoints.empty()) last_resolved_ = now;
  if (!last_resolved_) return;
  engine_->on_resolved(last_resolution_.endpoints, now, *this,
                       own_addresses(last_resolution_.endpoints, heartbeat_socket_.local_endpoint()));
}

void EngineDriver::log_resolution(const Resolution& resolution) {
  const bool same_errors = logged_ && resolution.errors == logged_->errors;
  const bool same_endpoints = logged_ && resolution.endpoints == logged_->endpoints;
  logged_ = resolution;
  if (!same_errors && !resolution.errors.empty())
    report(Incident::dns_failed, resolution.errors.size(),
           fmt::format("{}", fmt::join(resolution.errors, "; ")));
  if (same_errors && same_endpoints) return;
  std::vector<std::string> addresses;
  for (const Endpoint& endpoint : resolution.endpoints) addresses.push_back(endpoint.to_string());
  log_->info({{"host", options_.settings.neighborhood_host},
              {"addresses", fmt::format("{}", fmt::join(addresses, ","))}},
             "neighborhood");
}

void EngineDriver::notify(const Notice& notice) {
  const auto about_peer = [&](LogLevel level, std::string_view what) {
    peer_log_.say({.level = level,
                   .what = what,
                   .name = notice.name,
                   .origin = to_text(notice.peer),
                   .address = notice.endpoint},
                  Loop::now());
  };
  switch (notice.kind) {
    case Notice::Kind::peer_alive:
      return about_peer(LogLevel::info, "peer alive");
    case Notice::Kind::peer_suspect:
      return about_peer(LogLevel::warn, "peer suspect: it has missed heartbeats");
    case Notice::Kind::peer_dead:
      return about_peer(LogLevel::warn, "peer dead: its counts stay until their windows end");
    case Notice::Kind::peer_left:
      return about_peer(LogLevel::info, "peer left");
    case Notice::Kind::peer_forgotten:
      return about_peer(LogLevel::debug, "peer forgotten");
    case Notice::Kind::became_ready:
      return log_->info("ready: received the counts of all peers");
    case Notice::Kind::join_timed_out:
      incidents_.add(Incident::joined_incomplete, 1, Loop::now());
      if (last_listed_.empty())
        return log_->warn({{"host", options_.settings.neighborhood_host}},
                          "ready after --join-timeout, without peers: DNS lists no other node of the "
                          "neighborhood yet; until it does, this node enforces each limit by itself");
      return log_->warn(
          "ready after --join-timeout without the counts of every peer; the missing ones are added when they "
          "arrive");
    case Notice::Kind::counter_table_full: {
      const std::uint64_t refused = engine_->counts().counters_refused;
      const std::uint64_t published_before = std::exchange(counters_refused_reported_, refused);
      return log_->error(
          {{"count", refused - published_before}, {"counters", notice.detail}},
          "counter table full: some limits are not enforced until windows end; raise --max-counters");
    }
    case Notice::Kind::peer_table_full:
      return report(Incident::peer_table_full, static_cast<std::uint64_t>(notice.detail));
    case Notice::Kind::clock_skew:
      return report(Incident::clock_skew, 1,
                    fmt::format("peer={} address={} skew_ms={}", notice.name, notice.endpoint.to_string(),
                                notice.detail));
    case Notice::Kind::own_origin_from_afar:
      return report(Incident::own_origin_from_afar, 1, fmt::format("via={}", to_text(notice.peer)));
    case Notice::Kind::override_set:
    case Notice::Kind::override_cleared:
    case Notice::Kind::override_expired:
    case Notice::Kind::overrides_taken_in:
    case Notice::Kind::overrides_refused:
      return log_override(notice);
  }
}

void EngineDriver::log_override(const Notice& notice) {
  const auto told = [&](std::string_view what) {
    log_->info({{"rule", notice.changed->what.rule}, {"via", to_text(notice.peer)}}, "override {} {} {}",
               what, describe(notice.changed->what), story_of(*notice.changed, Loop::wall()));
  };
  switch (notice.kind) {
    case Notice::Kind::override_set:
      return told("set");
    case Notice::Kind::override_cleared:
      return told("deleted");
    case Notice::Kind::override_expired:
      return told("expired");
    case Notice::Kind::overrides_taken_in:
      return log_->info({{"count", notice.detail}, {"via", to_text(notice.peer)}},
                        "overrides received from a peer");
    default:
      log_->warn({{"count", notice.detail}}, "overrides from peers were refused: `starling status` says why");
  }
}

void EngineDriver::report(Incident incident, std::uint64_t count, std::string_view detail) {
  const Instant now = Loop::now();
  incidents_.add(incident, count, now, detail);
  log_due(incidents_, incident, *log_, now);
}

void EngineDriver::compare_keys() {
  unmatched_.on_rules(engine_->shared_rules());
  missing_keys_.on_rules(engine_->rules(), options_.settings.attributes);
  if (!missing_keys_.keys().empty())
    log_->warn(
        "rules use keys that --attributes does not have: {}. Unless the gateway sends these keys, the rules "
        "limit nothing (`match`) or count all callers as one (`by`)",
        text_of(missing_keys_.keys()));
}

tl::expected<OverrideView, std::string> EngineDriver::set_override(
    const RuntimeOverride& what, std::optional<std::chrono::milliseconds> expires_in,
    std::string_view set_by) {
  const WallTime wall = Loop::wall();
  constexpr std::chrono::milliseconds expires_in_max = std::chrono::hours(24 * 366 * 100);
  if (expires_in && (expires_in->count() < 1 || *expires_in > expires_in_max))
    return tl::unexpected<std::string>(
        "expires: expected a time between 1ms and 100 years from now, found one outside this range");
  std::optional<WallTime> expires_at;
  if (expires_in) expires_at = wall + *expires_in;
  const auto warning = admit_secrets(*engine_, what);
  if (!warning) return tl::unexpected(warning.error());
  if (!warning->empty()) log_->warn("{}", *warning);
  auto set = engine_->set_override(what, expires_at, set_by, Loop::now(), wall, *this);
  if (!set) return tl::unexpected(explain(set.error(), what, engine_->counts().overrides.max));
  const auto& rules = engine_->rules().rules;
  const bool is_known = what.rule.empty() || std::any_of(rules.begin(), rules.end(), [&](const Rule& rule) {
                          return rule.name == what.rule;
                        });
  if (!is_known) report(Incident::override_orphaned, 1, shown(what.rule));
  return std::move(*set);
}

bool EngineDriver::clear_override(const RuntimeOverride& subject, std::string_view by) {
  return engine_->clear_override(subject, by, Loop::now(), Loop::wall(), *this);
}

tl::expected<std::size_t, std::string> EngineDriver::correct(const Request& request, std::string_view rule,
                                                             Hits used, std::string_view by) {
  const auto corrected = engine_->correct(request, rule, used, by, Loop::now(), Loop::wall(), *this);
  if (!corrected && corrected.error().code == ErrorCode::table_full)
    return tl::unexpected<std::string>(
        "the count cannot be set: the table of counters is full; raise --max-counters");
  if (!corrected)
    return tl::unexpected<std::string>(
        "expected at most 16 attributes of a caller, with texts of at most 512 "
        "bytes without control characters, found others");
  log_->info({{"rule", rule}, {"used", used}, {"by", by}, {"limits", *corrected}}, "count set by hand");
  return *corrected;
}

void EngineDriver::resolve_now() {
  if (resolver_) resolver_->resolve_now();
}

PreparedRules EngineDriver::replace_rules(PreparedRules rules, std::string from) {
  on_files_accepted();
  return enforce(std::move(rules), std::move(from));
}

PreparedRules EngineDriver::enforce(PreparedRules rules, std::string from) {
  PreparedRules old = engine_->replace_rules(std::move(rules));
  compare_keys();
  options_.rules_from = std::move(from);
  ++reloads_.ok;
  last_reload_ = Loop::now();
  rules_since_ = Loop::wall();
  return old;
}

void EngineDriver::on_files_accepted() {
  reload_error_.clear();
  config_vanished_ = false;
}

void EngineDriver::reload_failed(std::string error, bool vanished) {
  reload_error_ = std::move(error);
  config_vanished_ = vanished;
  ++reloads_.failed;
  last_reload_ = Loop::now();
}

void EngineDriver::replace_keys(const wire::KeyRing& keys) {
  engine_->replace_keys(keys);
  keys_.on_replaced(Loop::now());
}

void EngineDriver::keys_refused(std::string error) {
  keys_.on_refused(std::move(error), Loop::now());
}

void EngineDriver::begin_leave() {
  engine_->begin_leave(Loop::now(), *this);
}

void EngineDriver::finish_leave(Instant deadline) {
  if (denial_log_) denial_log_->log_sum();
  engine_->finish_leave(deadline);
}

void EngineDriver::finish_saving() {
  if (keeper_) keeper_->finish();
  keeper_.reset();
}

void EngineDriver::set_listeners(std::optional<Endpoint> http, std::optional<Endpoint> grpc,
                                 std::optional<Endpoint> admin) {
  http_ = http;
  grpc_ = grpc;
  admin_ = admin;
}

bool EngineDriver::hides(std::string_view rule, std::string_view key, std::string_view value) const {
  const SecretCallers& secrets = engine_->secrets();
  if (secrets.keys().are_shown()) return false;
  return key.empty() ? secrets.is_secret_principal(rule, value) : secrets.is_secret(key, value);
}

}  // namespace starling
