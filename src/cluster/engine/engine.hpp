/// One node of the cluster without any I/O: decides about requests, and exchanges counts, membership and
/// runtime overrides with its peers.
///
/// The caller passes in the time, received datagrams and requests. The engine sends datagrams and reports
/// events through `Effects`. So the same engine runs in `starling node`, in programs that embed it, and a
/// thousand times in one process in the simulator.
///
/// The engine has no timer. Each call may change `next_deadline()`, so the caller arms one timer for it after
/// each batch of calls, and then calls `on_tick`.
///
/// The parts and their tasks:
/// - `Limiter` decides about requests, and `CounterTable` has the merged counts of all nodes.
/// - `Gossip` sends this node's counts to its peers, and merges theirs.
/// - `Membership` knows which nodes are live, and `Lifecycle` when this one has joined or may leave.
/// - `RuntimeOverrides` keeps and exchanges what operators change.
/// - `StrictAdmission` asks the peers before a request passes a strict limit.
/// - `TopBoard` finds the callers with the most hits.
/// - `UsageList` lists all callers of calendar limits, by the `Roster` that a `LogExchange` shares.
/// - `SecretCallers` finds callers by their fingerprints, with the clues that another `LogExchange` shares.
/// - `VitalsExchange` asks peers how they are doing, `RulesExchange` for the rules of an xDS server.
#pragma once

#include <starling/request.hpp>

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/build.hpp"
#include "base/effects.hpp"
#include "base/random.hpp"
#include "base/result.hpp"
#include "callers/log_exchange.hpp"
#include "callers/roster.hpp"
#include "callers/roster_writer.hpp"
#include "callers/secret_callers.hpp"
#include "counter/counter_table.hpp"
#include "engine/counter_store.hpp"
#include "engine/expiry_clock.hpp"
#include "engine/lifecycle.hpp"
#include "engine/live_origins.hpp"
#include "engine/rules_exchange.hpp"
#include "engine/runtime_overrides.hpp"
#include "engine/spare_windows.hpp"
#include "engine/view.hpp"
#include "engine/vitals_exchange.hpp"
#include "gossip/gossip.hpp"
#include "limiter/limiter.hpp"
#include "membership/membership.hpp"
#include "rules/prepared_rules.hpp"
#include "strict/strict_admission.hpp"
#include "top/top_board.hpp"
#include "top/top_view.hpp"
#include "top/usage_list.hpp"
#include "wire/codec.hpp"
#include "wire/key_ring.hpp"

namespace starling {

struct EngineOptions {
  OriginId origin;  ///< identifies this run of the node: random, not 0, new at every start
  /// For all other random numbers (jitter, phases) and for the hash of the counter index. Must be random too,
  /// except in a replay: otherwise clients could choose keys that collide in the index.
  std::uint64_t seed = 0;
  std::string cluster = "starling";
  wire::KeyRing keys;                          ///< none: packets are sent and accepted unencrypted
  std::string node_name = "node";              ///< for display; need not be unique
  std::string software{build_version()};       ///< for display
  std::uint16_t sync_port = 4290;              ///< UDP port on which this node receives deltas
  bool has_neighborhood = false;               ///< false: a cluster of one node, ready at once
  std::optional<Duration> heartbeat_interval;  ///< nullopt: 200 ms below 50 live nodes, otherwise 1 s
  Duration sync_interval = std::chrono::milliseconds(500);                  ///< between periodic flushes
  std::size_t late_per_beat_min = PublishQueue::late_per_beat_min_default;  ///< see `PublishQueue::Options`
  std::uint32_t large_nodes_min = large_nodes_min_default;                  ///< see `Membership::is_large`
  SyncMode sync_mode = SyncMode::adaptive;
  Duration flush_coalesce = std::chrono::microseconds(500);  ///< minimum time between two urgent flushes
  /// Then the node is ready even if peers are missing. While counts keep arriving it waits on, unless
  /// `is_join_timeout_hard`.
  Duration join_timeout = std::chrono::seconds(2);
  bool is_join_timeout_hard = false;
  /// Instead of a shorter `join_timeout`, while no peer is live and DNS does not list this node.
  Duration unlisted_timeout{};
  Installation installation = {};
  std::uint32_t counters_max = 1'000'000;
  std::uint32_t components_max = 4'000'000;  ///< pairs of a counter and an origin with hits in it
  std::uint64_t egress_bytes_per_s = egress_bytes_per_s_default;  ///< above this, less important packets wait
  std::size_t runtime_overrides_max = starling::runtime_overrides_max;  ///< tombstones included
  SecretKeys secret_keys = {};
  Duration strict_wait = strict_wait_default;  ///< the longest wait of a request under a strict limit
  bool saves_names = false;                    ///< `save` writes the names of the callers of calendar limits
};

class Engine {
 public:
  Engine(EngineOptions options, RuleSet rules, Instant now);
  /// Restarts `join_timeout`. Call it when the node can receive packets: on an overloaded machine, creating
  /// the tables alone may take longer than the timeout.
  void begin_join(Instant now) { lifecycle_.begin_join(now); }
  /// True while the node joins, reaches no peer and is not listed. DNS may then answer from a cache that is
  /// older than all nodes that run.
  bool waits_for_dns() const { return lifecycle_.waits_for_dns(); }

  /// Handles a datagram that arrived on one of this node's two UDP ports.
  /// Errors: any ErrorCode. `EngineCounts::dropped` counts them by code.
  Result<void> on_datagram(const Endpoint& from, Port port, std::span<const std::byte> bytes, Instant now,
                           WallTime wall, Effects& effects);

  /// Decides whether a request may pass, and counts it if it does. Views in the result are valid until the
  /// next call. Cost: as `Limiter::decide`.
  CountedDecision decide(const Request& request, Instant now, WallTime wall,
                         BeginsCall begins = BeginsCall::yes, MayWait may_wait = MayWait::no);
  /// The next decision about a request that has waited (`CountedDecision::waiting`). Take all after each
  /// `on_tick`.
  std::optional<LateDecision> take_decided() { return strict_.take_decided(); }
  /// The client of a waiting request has left, so it counts nothing. False if it is decided already.
  bool withdraw(std::uint64_t waiting) { return strict_.withdraw(waiting); }

  /// Returns what `decide` would return now, and counts nothing.
  CountedDecision peek(const Request& request, Instant now, WallTime wall) {
    overrides_.apply_if_due(now, wall);
    make_room(now, wall);
    return limiter_.look(request, cluster_state(now, wall), counters_);
  }

  /// As `Limiter::bill`.
  Bill bill(const Request& report, const TokenUsage& usage, Instant now, WallTime wall) {
    overrides_.apply_if_due(now, wall);
    return limiter_.bill(report, usage, wall);
  }

  /// Does everything that is due: flushes, acks, heartbeats, expiry. Call it at `next_deadline()`; an earlier
  /// or later call does no harm.
  void on_tick(Instant now, WallTime wall, Effects& effects);
  Instant next_deadline() const;
  /// Call this during a busy loop iteration. Sends urgent deltas and acks; the periodic flush and expiry wait
  /// for `on_tick`.
  void send_urgent(Instant now, WallTime wall, Effects& effects);

  /// Takes over the result of a DNS lookup: the heartbeat endpoints of the neighborhood, which may include
  /// this node. `own`: those of them that belong to this machine, according to the kernel.
  void on_resolved(std::span<const Endpoint> candidates, Instant now, Effects& effects,
                   std::span<const Endpoint> own = {});

  /// The machine at `to` has answered a heartbeat with "port unreachable".
  void on_refused(const Endpoint& to, Instant now) { membership_.on_refused(to, now); }

  /// Counts stay: a rule with the same name, keys and windows continues with its counters.
  void replace_rules(RuleSet rules) { (void)replace_rules(PreparedRules(std::move(rules), hash_)); }
  /// Returns the old rules, so that the caller can delete them in another thread.
  PreparedRules replace_rules(PreparedRules rules);
  const RuleSet& rules() const { return limiter_.rules(); }
  /// Uses another key ring from the next datagram on. The packet counters continue, so no nonce is used
  /// twice.
  void replace_keys(const wire::KeyRing& keys);
  std::shared_ptr<const RuleSet> shared_rules() const { return limiter_.shared_rules(); }

  /// Sets a runtime override, here and by gossip on all nodes. It replaces the one with the same
  /// subject. It may name a rule that this node does not have (yet). Each node compares `expires_at` with its
  /// own wall clock.
  /// Errors (state unchanged): table_full; bad_field, detail: the OverrideFlaw.
  Result<OverrideView> set_override(const RuntimeOverride& what, std::optional<WallTime> expires_at,
                                    std::string_view set_by, Instant now, WallTime wall, Effects& effects) {
    wall_ = wall;
    return overrides_.set(what, expires_at, set_by, now, wall, effects);
  }
  /// Deletes a runtime override. False: none is in force for this subject.
  bool clear_override(const RuntimeOverride& subject, std::string_view by, Instant now, WallTime wall,
                      Effects& effects) {
    wall_ = wall;
    return overrides_.clear(subject, by, now, wall, effects);
  }
  /// All runtime overrides in force, sorted by kind, rule and caller.
  std::vector<OverrideView> runtime_overrides(WallTime wall) const {
    return shown_forms(override_table(), wall, secrets_);
  }

  /// Sets what a caller has used of the limits of `rule`, or only of the one with this `Limit::window_s`,
  /// here and by gossip on all nodes. `request` describes the caller. Hits that other nodes have not sent yet
  /// still count. Returns the number of limits; 0: none applies to the request. Errors: table_full, detail:
  /// the `Uncounted`, perhaps after some of the limits; bad_field, detail: the OverrideFlaw.
  Result<std::size_t> correct(const Request& request, std::string_view rule, Hits used, std::string_view by,
                              Instant now, WallTime wall, Effects& effects,
                              std::optional<std::uint32_t> window_s = {});
  /// Ends the ban of a caller under `rule`, forgets its steps, and sets its counts to 0. False: it is not
  /// banned.
  /// Errors: as `correct`.
  Result<bool> lift_ban(const Request& request, std::string_view rule, std::string_view by, Instant now,
                        WallTime wall, Effects& effects);
  /// Who has set which counts, until their windows end: `limits` are the counts that were set.
  std::vector<OverrideView> corrections(WallTime wall) const {
    return shown_forms(overrides_.corrections().table, wall, secrets_);
  }

  /// The limits that requests have sent under a name, at any node. The engine only shares and saves them.
  const OverrideTable& sent_limits() const { return overrides_.sent_limits().table; }
  bool record_sent_limit(const OverrideEntry& entry, WallTime stale_before, Instant now, WallTime wall,
                         Effects& effects) {
    return overrides_.record_sent_limit(entry, stale_before, now, wall, effects);
  }
  const Rule* rule_named(std::string_view name) const { return secrets_.rule_named(name); }
  std::uint64_t rules_digest() const { return membership_.rules_digest(); }

  /// True if a rule has a key with the name of this unit.
  bool is_key(LimitUnit unit) { return limiter_.index().is_key(unit); }
  bool is_key(UsageField field) { return limiter_.index().is_key(field); }
  const SecretCallers& secrets() const { return secrets_; }
  /// As `SecretCallers::resolve`. For all entries that come from an operator, and for no others.
  SecretCallers::Resolved resolve(std::string_view domain, std::span<const Entry> given,
                                  std::string_view only_rule, Instant now, WallTime wall) {
    overrides_.apply_if_changed(now, wall);
    overrides_.apply_if_due(now, wall);
    return secrets_.resolve(domain, given, only_rule);
  }
  const Peer* peer_without(wire::Feature feature) const { return membership_.peer_without(feature); }

  /// The whole table, with expired overrides and tombstones; for inspection.
  const OverrideTable& override_table() const { return overrides_.overrides().table; }

  /// Writes what a later run of this node needs if all nodes stop: counts of windows of an hour and more,
  /// clues, the roster and runtime overrides. Each call of `write` gets a datagram, as this node would send
  /// it unsealed. Only what is new since the last call is written, and no count that was not sent to the
  /// peers. Looks at about `entries_max` counts, and returns false if there are more: call it again soon.
  bool save(std::size_t entries_max, const Gossip::Write& write);
  /// The next calls write everything again, for a new file.
  void save_anew();
  /// Takes a datagram that `save` has written, in any order and any number of times. Call it before
  /// `begin_join`.
  /// Errors: as `on_datagram`. table_full, window_out_of_range: the rest of it was taken.
  Result<void> restore(std::span<const std::byte> saved, Instant now, WallTime wall);
  /// True if `restore` has refused the datagram because this node's clock is behind.
  bool is_from_the_future(std::span<const std::byte> saved, WallTime wall);

  /// The rights to count under origins (`succession.hpp`) that no peer could take when this node left, as a
  /// datagram; empty if there are none. Write it after everything else.
  std::vector<std::byte> will(Instant now, WallTime wall);
  bool has_rights(std::span<const std::byte> will);
  /// Takes them. Exactly one run of a node may do so, and only after `restore` of everything before.
  void inherit(std::span<const std::byte> will);

  /// Starts the shutdown: this node is no longer ready, and publishes all counts at once. Requests are still
  /// answered.
  void begin_leave(Instant now, Effects& effects) { lifecycle_.begin_leave(now, effects); }
  /// Call it when no more requests will come. Sends LEAVE messages when every live peer has all counts and
  /// overrides of this node and none needs it for its join, or at `deadline`.
  void finish_leave(Instant deadline) { lifecycle_.finish_leave(deadline); }

  EngineState state() const { return lifecycle_.state(); }
  OriginId origin() const { return options_.origin; }
  /// An address of the neighborhood that leads to this node; unspecified if none is known.
  Address listed_as() const;
  std::vector<PeerView> peers(Instant now) const;
  /// The origin that this node continues in long windows (`succession.hpp`); its own if it continues none.
  OriginId counts_as() const { return gossip_.counts_as(); }
  EngineCounts counts() const;
  /// Verdicts per rule. Views are valid until rules are replaced.
  std::vector<RuleTally> rule_tallies() const { return limiter_.tallies().list(); }
  /// The counters that apply to this request, for the current and the previous window, if anything counts in
  /// them.
  std::vector<CounterView> counters(const Request& request, WallTime wall);

  /// Returns the merged value of a counter, and fills `shares` with its components, in no particular order.
  Hits look(const CounterId& id, std::vector<CounterView::Share>& shares) const;
  /// The callers with the most hits. Asks peers for missing names, so a later call may know more of them.
  TopView top(const TopQuery& query, Instant now, WallTime wall, Effects& effects) {
    clue_exchange_.push(now, effects);
    overrides_.apply_if_changed(now, wall);
    return top_.top(query, cluster_state(now, wall), effects);
  }
  std::vector<Suggestion> suggest(const SuggestQuery& query, Instant now, WallTime wall, Effects& effects) {
    overrides_.apply_if_changed(now, wall);
    return top_.suggest(query, cluster_state(now, wall), effects);
  }
  std::vector<Nearness> nearness() { return top_.survey().nearness(); }
  std::vector<RuleFigures> rule_figures(WallTime wall) {
    overrides_.apply_if_changed(std::nullopt, wall);
    return limiter_.rule_figures();
  }
  /// One page of what the callers of calendar limits have used.
  tl::expected<UsagePage, UsageRefusal> usage(const UsageQuery& query, Instant now, WallTime wall);
  EngineSizes sizes() const;
  /// True if a counter of such a window was removed before its expiry, for lack of room.
  bool has_given_way(const Window& window) const { return spare_windows_.has_given_way(window); }
  bool has_room() const { return !counters_.full(); }
  VitalsExchange& vitals() { return vitals_; }
  RulesExchange& rules_exchange() { return rules_exchange_; }
  /// True if there are limits, and all rules with limits are in learning mode.
  bool only_learns(Instant now, WallTime wall) {
    overrides_.apply_if_due(now, wall);
    return limiter_.only_learns();
  }

 private:
  Result<void> dispatch(const Endpoint& from, wire::Kind kind, std::size_t bytes_count, Instant now,
                        WallTime wall, Effects& effects);
  Result<void> on_heartbeat(const Endpoint& from, std::size_t bytes_count, Instant now, WallTime wall,
                            Effects& effects);
  Result<void> on_inquiry(const Endpoint& from, Instant now, Effects& effects);
  /// Sends nothing if the heartbeat would be larger than `bytes_max`.
  void send_heartbeat(const Endpoint& to, std::size_t bytes_max, Instant now, WallTime wall,
                      Effects& effects);
  /// Answers a node that sends from the address of another live peer.
  void answer_aside(const Endpoint& to, const Membership::Heard& heard, std::size_t bytes_max, Instant now,
                    WallTime wall, Effects& effects);
  void send_composed(const Endpoint& to, std::size_t bytes_max, Instant now, Effects& effects);
  void on_rules();
  void update_state(Instant now, WallTime wall, Effects& effects);
  void say_goodbye(Instant now, WallTime wall, Effects& effects);
  void expire(WallTime ended_by, Instant now);
  /// Call before counters may be added, while no row of an ended window is held.
  void make_room(Instant now, WallTime wall) {
    if (counters_.may_be_crowded()) [[unlikely]]
      drop_spare_counters(now, wall);
  }
  void drop_spare_counters(Instant now, WallTime wall);
  CounterTable::Forget forgetter();
  void show(const wire::KeyRing& keys);
  ClusterState cluster_state(Instant now, WallTime wall) const;
  void publish(std::span<const Charge> charges, Instant now);
  CountedDecision conclude(const Request& request, AppliedLimits& applied, const ClusterState& around,
                           BeginsCall begins);
  void settle(Instant now, WallTime wall);
  bool keeps_roster() const { return spare_windows_.has_calendars() || roster_.end() > 0; }
  bool is_in_sync(Instant now) const;

  EngineOptions options_;
  KeyedHash hash_;
  wire::Sealer sealer_;
  wire::Unsealer unsealer_;
  Random random_;
  CounterTable counters_;
  Limiter limiter_;
  CounterStore store_;
  Membership membership_;
  Gossip gossip_;
  SecretCallers secrets_;
  RuntimeOverrides overrides_;
  LogExchange<CluePages> clue_exchange_;
  Roster roster_;
  RosterWriter roster_writer_;
  LogExchange<RosterPages> roster_exchange_;
  UsageList usage_list_;
  TopBoard top_;
  StrictAdmission strict_;
  VitalsExchange vitals_;
  RulesExchange rules_exchange_;
  wire::Decoder decoder_;
  wire::Encoder plain_encoder_;  // for what is saved
  wire::Decoder plain_decoder_;
  Lifecycle lifecycle_;
  mutable LiveOrigins live_origins_;
  EngineCounts counts_;  // only what the engine itself counts; `counts()` adds the rest
  ExpiryClock expiry_clock_;
  SpareWindows spare_windows_;
  Instant next_expiry_check_{};
  WallTime wall_{};  // of the last input
  Instant ticked_at_{};
  Instant table_full_noticed_{};
  std::uint64_t counters_refused_reported_ = 0;
  bool table_full_ = false;
  Membership::Due due_;        // scratch
  wire::Heartbeat heartbeat_;  // scratch
};

}  // namespace starling
