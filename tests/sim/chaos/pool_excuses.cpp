#include "chaos/pool_excuses.hpp"

#include <algorithm>
#include <utility>

namespace starling::sim {
namespace {

using std::chrono::milliseconds;

constexpr Duration faults_poll = milliseconds(20);
/// A flush and the work of both nodes.
constexpr Duration sent_within = milliseconds(5);
/// "Normally the hits of the last 500 ms" are unsent (docs/accuracy.md, "Faults"), and a flush may be late.
constexpr Duration flushed_within = milliseconds(750);
/// It falls within 400 ms, and may have been set after the last look.
constexpr Duration bar_lasts = milliseconds(400) + faults_poll;

}  // namespace

PoolExcuses::PoolExcuses(Simulation& simulation, const Pool& pool, Scene scene)
    : simulation_(simulation), pool_(pool), scene_(scene), members_(simulation, scene, no_rules_, false) {
  watch();
}

Duration PoolExcuses::delay() const {
  const LinkOptions& link = simulation_.network().options();

  return link.delay + link.jitter + sent_within;
}

/// Bad weather can make the way to a region short for a while. A node then takes a far peer for a near one,
/// and passes counts on to it (protocol/queue.md, "Bounds").
Duration PoolExcuses::delay_to(NodeIndex node) const {
  if (!simulation_.is_up(node) || simulation_.network().regions().nodes_each == 0) return delay();
  const std::uint32_t region = simulation_.engine(node).membership().region();
  for (NodeIndex other = 0; other < simulation_.nodes_count(); ++other) {
    if (region == 0 || !simulation_.is_up(other) || simulation_.network().regions().are_together(node, other))
      continue;
    if (simulation_.engine(other).membership().region() == region) return 2 * delay();
  }
  return delay();
}

Instant PoolExcuses::gone_at(OriginId origin) const {
  const auto found = lives_.find(origin);
  return found == lives_.end() ? never : found->second.gone_at;
}

bool PoolExcuses::may_have_lost(OriginId origin, Instant counted_at) const {
  const Instant gone = gone_at(origin);
  if (gone == never) return false;

  // A node that leaves sends all its counts first.
  if (gone >= healthy_since_ && lives_.at(origin).has_left) return false;
  return gone - flushed_within - delay() < std::max(counted_at, healthy_since_);
}

bool PoolExcuses::may_be_cut_off(NodeIndex node) {
  if (simulation_.now() >= healthy_since_) return false;
  const bool passes_unproved = pool_.slots.when_isolated != WhenIsolated::deny;
  return (passes_unproved && lives_[simulation_.engine(node).origin()].unproved_at == simulation_.now()) ||
         members_.is_unaware(node);
}

bool PoolExcuses::denies_for_broken_address() const {
  return pool_.slots.when_isolated == WhenIsolated::deny && members_.misses_broken_address();
}

/// A fault may begin and end between two checks.
void PoolExcuses::watch() {
  look();
  simulation_.at(simulation_.now() + faults_poll, [this] { watch(); });
}

void PoolExcuses::look() {
  look_at_network();
  look_at_lives();
  look_at_clocks();
  look_at_tables();
}

/// A silent address gets heartbeats ever more rarely (protocol/membership.md, "Discovery").
void PoolExcuses::look_at_network() {
  if (!is_healed_ || healthy_since_ != never) return;
  for (NodeIndex node = 0; node < simulation_.nodes_count(); ++node)
    if (!simulation_.is_up(node) ||
        simulation_.engine(node).membership().nodes_count() < simulation_.nodes_count())
      return;
  healthy_since_ = simulation_.now();
}

void PoolExcuses::look_at_lives() {
  const Instant now = simulation_.now();
  std::vector<OriginId> running;
  for (NodeIndex node = 0; node < simulation_.nodes_count(); ++node) {
    if (!simulation_.is_up(node)) continue;
    const Engine& engine = simulation_.engine(node);
    if (engine.state() < EngineState::leaving) running.push_back(engine.origin());
    if (engine.state() == EngineState::joining) last_join_ = now;

    Life& life = lives_[engine.origin()];
    life.has_left = engine.state() == EngineState::left;
    if (now >= healthy_since_) continue;
    const std::uint64_t unproved_count = engine.counts().strict.passed_unproved;
    if (std::exchange(life.unproved_count, unproved_count) != unproved_count) life.unproved_at = now;
  }

  for (auto& [origin, life] : lives_)
    if (life.gone_at == never && std::ranges::find(running, origin) == running.end())
      last_stop_ = life.gone_at = now;
}

void PoolExcuses::look_at_clocks() {
  const Instant now = simulation_.now();
  const WallTime right = right_time();
  const Window present = pool_.window_at(right);
  const Window previous = pool_.window_at(right - milliseconds(present.length_ms()));

  for (NodeIndex node = 0; node < simulation_.nodes_count(); ++node) {
    if (simulation_.clock_skew(node) == WallClock::duration::zero() || !simulation_.is_up(node)) continue;
    last_wrong_clock_ = now;
    if (std::chrono::abs(simulation_.clock_skew(node)) >= std::chrono::days(1)) last_wrong_day_ = now;
    wrong_times_until_ = std::max(wrong_times_until_, now + pool_.queue() + bar_lasts);
    const WallTime wrong = simulation_.wall(node);
    const std::uint64_t window = pool_.window_at(wrong).id.value;
    if (window >= present.id.value) shown_[window] = std::max(shown_[window], wrong);
    if (window > present.id.value) used_early_.insert(window);

    // The end of a forgotten call frees the slot of another (protocol/README.md, "Strict limits").
    if (simulation_.may_have_forgotten(node, previous)) excuse_window_of_slots();
  }

  // Nodes keep only a part of what a fast clock has counted, and that counts when its window comes.
  if (used_early_.contains(present.id.value)) excuse_window_of_slots();

  // Each window has a bar of its own.
  if (const auto shown = shown_.find(present.id.value); shown != shown_.end())
    wrong_times_until_ = std::max(wrong_times_until_, now + (shown->second - right) + bar_lasts);
}

/// Beside a flood, the pool has its reserve. So only the scene `full` has this excuse.
void PoolExcuses::look_at_tables() {
  if (scene_ != Scene::full) return;
  for (NodeIndex node = 0; node < simulation_.nodes_count(); ++node) {
    if (!simulation_.is_up(node) || simulation_.engine(node).has_room()) continue;
    last_full_table_ = simulation_.now();
    excuse_window_of_slots();
  }
}

/// Nodes read the present window until the next one ends.
void PoolExcuses::excuse_window_of_slots() {
  const WallTime right = right_time();
  const Window window = pool_.window_at(right);
  lacks_slots_until_ = simulation_.now() + milliseconds(window.remaining_ms(right) + window.length_ms());
}

}  // namespace starling::sim
