#include "membership/heartbeat_schedule.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "membership/quiet_link.hpp"

namespace starling {
namespace {

/// Heartbeats that become due between two ticks are sent together.
constexpr int ticks_per_interval = 4;
constexpr Duration tick_max = std::chrono::milliseconds(250);
/// For an address that does not answer, the pause doubles with each try after the first ones, up to this
/// maximum.
constexpr Duration silent_interval_max = std::chrono::seconds(5);
/// An address that has never answered may belong to an uninvolved host. So heartbeats to such addresses are
/// limited: to this number per tick (4,096 new addresses take 1.6 s), and, when many stay silent, to this
/// rate for all of them together.
constexpr std::size_t greetings_per_tick_max = 128;
constexpr std::int64_t silent_greetings_per_s_max = 100;
/// This is just over half of `reply_interval_min`, so that every second heartbeat may be answered.
constexpr Duration hurried_interval = std::chrono::milliseconds(26);
constexpr std::uint32_t hurried_tries_max = 12;
constexpr std::uint32_t unanswered_count_max = 1000;

}  // namespace

void HeartbeatSchedule::on_tick(Instant now, std::vector<Endpoint>& due) {
  const Duration interval = is_joining_slow_cluster() ? HeartbeatInterval::fast : peers_.heartbeat_interval();

  // The walk goes once around the address book, and begins where the last tick had to stop.
  AddressBook::Map& all = addresses_.all();
  auto next = all.lower_bound(std::exchange(resume_at_, {}));
  std::size_t greetings_count = 0;
  for (std::size_t looked = 0; looked < all.size(); ++looked) {
    if (next == all.end()) next = all.begin();
    auto& [endpoint, candidate] = *next++;
    if (!is_due(candidate, interval, now)) continue;

    const bool has_never_answered = !candidate.proven && !candidate.is_self;
    if (has_never_answered && ++greetings_count > greetings_per_tick_max) {
      if (greetings_count == greetings_per_tick_max + 1) resume_at_ = endpoint;
      continue;
    }

    candidate.next_heartbeat = now + random_.jittered(pause_after(endpoint, candidate, interval), 0.1);
    due.push_back(endpoint);
  }

  next_tick_ = now + tick_length(interval, now);
}

void HeartbeatSchedule::tick_soon(Instant now) {
  next_tick_ = std::min(next_tick_, now);
}

void HeartbeatSchedule::hurry_until(Instant end, Instant now) {
  if (std::exchange(hurried_until_, end) != end) tick_soon(now);
}

bool HeartbeatSchedule::may_reply(const Candidate& source, const wire::Heartbeat& heartbeat, Instant now) {
  return heartbeat.state != wire::NodeState::left && now - source.last_heartbeat >= reply_interval_min;
}

void HeartbeatSchedule::on_sent(Candidate& destination, Instant now) {
  destination.last_heartbeat = now;
  if (destination.unanswered_count < unanswered_count_max) ++destination.unanswered_count;
}

bool HeartbeatSchedule::wants_answer(const Candidate& destination, Instant now) const {
  const Peer* recipient = peers_.find(destination.origin);
  if (recipient == nullptr || !recipient->live()) return is_hurried(destination, now);

  const bool is_silent = now - recipient->last_heard > peers_.timeouts(*recipient).suspect;
  return is_silent || is_joining_slow_cluster() || destination.is_asked_again;
}

bool HeartbeatSchedule::take_turn_for_lists(Peer& recipient, Instant now) {
  if (!peers_.is_large()) return true;
  if (is_quiet(recipient, now) && now < recipient.next_lists) return false;

  recipient.next_lists = now + random_.jittered(lists_pause(peers_.nodes_count()), 1.0);
  return true;
}

bool HeartbeatSchedule::is_due(const Candidate& candidate, Duration interval, Instant now) const {
  if (!candidate.worth_asking()) return false;

  // Each answer of DNS causes a tick. Without this pause, many answers at once would use up all hurried tries
  // before the first one is answered.
  const bool has_paused = now - candidate.last_heartbeat >= hurried_interval / 2;
  const bool is_time = candidate.next_heartbeat <= now || (has_paused && is_hurried(candidate, now));
  if (!is_time) return false;

  // In a large cluster, a delta that has just gone to the peer stands for a heartbeat.
  const Peer* peer = peers_.find(candidate.origin);
  if (peer == nullptr || !is_quiet(*peer, now)) return true;
  return !has_delta_instead(*peer, candidate.last_heartbeat, interval, now);
}

bool HeartbeatSchedule::is_hurried(const Candidate& candidate, Instant now) const {
  if (candidate.unanswered_count >= hurried_tries_max) return false;
  if (candidate.is_asked_again) return now - candidate.last_heartbeat >= reply_interval_min;
  if (now >= hurried_until_) return false;

  const Peer* peer = peers_.find(candidate.origin);
  const bool is_missing = candidate.in_dns && !candidate.is_own() && (peer == nullptr || !peer->live());
  if (!is_missing) return false;

  // Nobody would answer at an address whose node has left, or whose port is closed.
  return !peers_.census().is_vacant(candidate) && !candidate.absence.refuses();
}

bool HeartbeatSchedule::is_quiet(const Peer& peer, Instant now) const {
  return peers_.is_large() && !is_joining_ && is_settled(peer, now);
}

/// Heartbeats tell a joining node which counts its peers hold. With one a second, the join would time out.
bool HeartbeatSchedule::is_joining_slow_cluster() const {
  return is_joining_ && !is_interval_configured_ && peers_.heartbeat_interval() > HeartbeatInterval::fast;
}

Duration HeartbeatSchedule::pause_after(const Endpoint& at, const Candidate& candidate,
                                        Duration interval) const {
  const Peer* peer = peers_.find(candidate.origin);
  if (candidate.is_own()) return second_address_interval;
  if (peer != nullptr && peer->live()) return peer->heartbeat == at ? interval : second_address_interval;
  if (candidate.unanswered_count <= Candidate::tries_before_backoff) return interval;

  // The address is silent, so the pause doubles with each try.
  const std::uint32_t doublings = std::min(candidate.unanswered_count - Candidate::tries_before_backoff, 16U);
  Duration pause_max = std::max(silent_interval_max, interval);
  if (!candidate.proven) {
    const auto addresses_count = static_cast<std::int64_t>(addresses_.all().size());
    pause_max =
        std::max<Duration>(pause_max, std::chrono::seconds(1) * addresses_count / silent_greetings_per_s_max);
  }
  return std::min(interval * (std::int64_t{1} << doublings), pause_max);
}

Duration HeartbeatSchedule::tick_length(Duration interval, Instant now) const {
  // The medium interval must not make the inquiries about a suspect peer rarer, or its death later.
  const auto is_suspect = [](const auto& item) { return item.second.state == PeerState::suspect; };
  const bool is_inquiring =
      interval == HeartbeatInterval::medium && std::ranges::any_of(peers_.all(), is_suspect);
  const Duration usual = (is_inquiring ? HeartbeatInterval::fast : interval) / ticks_per_interval;

  return std::min(usual, now < hurried_until_ ? hurried_interval : tick_max);
}

}  // namespace starling
