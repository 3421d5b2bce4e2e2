#include "strict/claim_exchange.hpp"

#include <algorithm>
#include <utility>

#include "limiter/limiter.hpp"

namespace starling {
namespace {

constexpr Duration probe_interval = std::chrono::milliseconds(100);
/// From the third attempt on, a claim waits for counts that are late. Each attempt then pauses this much
/// longer.
constexpr Duration attempt_pause = std::chrono::microseconds(250);

std::uint64_t ns_of(Instant now) {
  return static_cast<std::uint64_t>(now.time_since_epoch().count());
}

std::size_t parts_count_of(const std::vector<Want>& wants) {
  return (wants.size() - 1) / wire::stakes_per_claim_max + 1;
}

std::span<const Want> part_of(const std::vector<Want>& wants, std::size_t part) {
  const std::size_t first = std::min(part * wire::stakes_per_claim_max, wants.size());
  return std::span(wants).subspan(first, std::min(wire::stakes_per_claim_max, wants.size() - first));
}

}  // namespace

std::uint64_t ClaimExchange::begin(std::vector<Want> wants, const ClusterState& around, Effects& effects) {
  // Only a forged time gets here. Claims above it would be refused for ever.
  if (clock_ >= wire::claim_number_max) clock_ = 0;
  while (open_.contains(++clock_)) {
  }
  Open& claim = open_[clock_] = {.wants = std::move(wants)};
  for (const Want& want : claim.wants)
    by_key_[strict_key(want.account)].push_back({.time = clock_, .want = &want});
  ask(clock_, claim, around, effects);
  return clock_;
}

wire::Stake ClaimExchange::stake_of(const Want& want, bool is_first, const ClusterState& around) const {
  using Shape = wire::Stake::Shape;
  const Account& account = want.account;
  const Hits rest = is_first
                        ? saturating_sub(account.limit, usage_.balance(account, around, counters_).counted() +
                                                            want.hits + account.limit / 32)
                        : 0;
  const Shape of_hits = account.slides ? Shape::sliding : Shape::fixed;
  return {.key = account.counter.key,
          .window_id = account.counter.window.id,
          .limit = account.limit,
          .keep = rest * 3 / 4 / around.nodes_count,  // a quarter is for hits that are on their way
          .window_s = account.counter.window.length_s,
          .shape = account.kind == LimitKind::at_once ? Shape::at_once : of_hits,
          .rule = account.counter.label.rule()};
}

void ClaimExchange::ask(std::uint64_t time, Open& claim, const ClusterState& around, Effects& effects) {
  const auto& voters = voters_.all();
  const std::size_t parts_count = parts_count_of(claim.wants);
  claim.answers.resize(parts_count * voters.size());
  claim.owed_count = 0;
  wire::Claim question{
      .sender = self(), .time = time, .attempt = claim.attempt, .sent_ns = ns_of(around.now)};
  for (; question.part < parts_count; ++question.part) {
    question.stakes.clear();
    for (const Want& want : part_of(claim.wants, question.part))
      question.stakes.push_back(stake_of(want, claim.attempt == 0, around));
    for (std::size_t i = 0; i < voters.size(); ++i) {
      if (voters[i].is_silent || !claim.answers[question.part * voters.size() + i].ceilings.empty()) continue;
      voters_.on_asked(i, around.now);
      if (claim.questions_count > 0 && !voters_.remind(i, around.now)) continue;
      question.recipient = voters[i].origin;
      gossip_.outbox().send(question, voters[i].sync,
                            claim.questions_count == 0 ? Purpose::urgent : Purpose::retransmit, effects);
      ++claim.owed_count;
    }
  }
  claim.ask_at = around.now + voters_.reminder_after(++claim.questions_count);
  next_deadline_ = std::min(next_deadline_, claim.owed_count == 0 ? around.now : claim.ask_at);
}

void ClaimExchange::on_message(const wire::Claim& message, const Peer& from, const ClusterState& around,
                               Effects& effects) {
  if (message.is_answer) return take(message, around.now);
  clock_ = std::max(clock_, message.time);
  answer(message, from, around, effects);
}

void ClaimExchange::answer(const wire::Claim& question, const Peer& from, const ClusterState& around,
                           Effects& effects) {
  wire::Claim answer{.sender = self(),
                     .recipient = question.sender,
                     .is_answer = true,
                     .time = question.time,
                     .attempt = question.attempt,
                     .part = question.part,
                     .sent_ns = question.sent_ns,
                     .counts_as = gossip_.counts_as()};
  for (const wire::Stake& stake : question.stakes) {
    const Window window{.length_s = stake.window_s, .id = stake.window_id};
    const Account account{
        .counter = {.key = stake.key, .window = window, .label = RowLabel::of(RowKind::unknown, stake.rule)},
        .limit = stake.limit,
        .kind = stake.shape == wire::Stake::Shape::at_once ? LimitKind::at_once : kind_of(window),
        .slides = stake.shape == wire::Stake::Shape::sliding};
    wire::Ceiling& ceiling = answer.ceilings.emplace_back(allowances_.admitted_here(account, around.wall));
    if (!counters_.retention().accepts(window, around.wall)) continue;  // the clocks differ too much
    ceiling.current += allowances_.shrink(account, stake.keep, around.now) +
                       wanted_before(account, question.time, question.sender);
    if (question.attempt > 0) publish(account, question.attempt >= 3, around.now);
  }
  gossip_.outbox().send(answer, from.sync, Purpose::urgent, effects);
}

/// A ceiling cannot prove that a limit is used up. For that the asker needs the counts themselves.
void ClaimExchange::publish(const Account& account, bool again, Instant now) {
  for (const CounterId& id : {account.counter, account.counter.previous()}) {
    const CounterRow row = counters_.find(id);
    const CounterTable::Own own = counters_.own(row);
    // One hit with nothing left of the limit is urgent.
    if (own.hits > own.published || (again && counters_.has_own(row)))
      gossip_.on_admitted(row, {.own = {.hits = 1, .published = 0, .value = own.value}}, now);
  }
}

void ClaimExchange::take(const wire::Claim& answer, Instant now) {
  if (answer.sent_ns > ns_of(now)) return;
  const auto voter =
      voters_.on_answer(answer.sender, Duration(static_cast<std::int64_t>(ns_of(now) - answer.sent_ns)));
  const auto found = open_.find(answer.time);
  if (!voter || found == open_.end() || voters_.all()[*voter].is_silent) return;
  Open& claim = found->second;
  if (answer.attempt != claim.attempt || claim.owed_count == 0 || answer.ceilings.empty() ||
      answer.ceilings.size() != part_of(claim.wants, answer.part).size())
    return;
  Answer& kept = claim.answers[answer.part * voters_.all().size() + *voter];
  if (!kept.ceilings.empty()) return;
  kept = {.counts_as = answer.counts_as, .ceilings = answer.ceilings};
  if (--claim.owed_count == 0) next_deadline_ = now;
}

std::vector<std::uint64_t> ClaimExchange::on_tick(const ClusterState& around, Effects& effects) {
  std::vector<std::uint64_t> answered;
  if (next_deadline_ > around.now) return answered;
  next_deadline_ = never;
  for (auto& [time, claim] : open_) {
    const bool is_asking = claim.owed_count > 0 || claim.questions_count == 0;
    if (is_asking && claim.ask_at <= around.now) ask(time, claim, around, effects);
    if (claim.owed_count == 0 && claim.questions_count > 0)
      answered.push_back(time);
    else
      next_deadline_ = std::min(next_deadline_, claim.ask_at);
  }
  if (voters_.silent_count() == 0) return answered;
  if (next_probe_ <= around.now) {
    next_probe_ = around.now + probe_interval;
    for (const Voters::Voter& voter : voters_.all())
      if (voter.is_silent)
        gossip_.outbox().send(
            wire::Claim{.sender = self(), .recipient = voter.origin, .sent_ns = ns_of(around.now)},
            voter.sync, Purpose::retransmit, effects);
  }
  next_deadline_ = std::min(next_deadline_, next_probe_);
  return answered;
}

Hits ClaimExchange::wanted_before(const Account& account, std::uint64_t time, OriginId node) const {
  const auto found = by_key_.find(strict_key(account));
  if (found == by_key_.end()) return 0;
  Hits sum = 0;
  for (const Place& place : found->second)
    if (std::pair(place.time, self()) < std::pair(time, node)) sum += place.want->hits;
  return sum;
}

Hits ClaimExchange::room(std::uint64_t time, std::size_t index, const ClusterState& around) const {
  const Open& claim = open_.at(time);
  const Account& account = claim.wants[index].account;
  const Window& window = account.counter.window;
  if (account.kind != LimitKind::calendar && window != Window::at(around.wall, window.length_s)) return 0;
  Hits room =
      saturating_sub(account.limit, usage_.balance(account, around, counters_).counted() +
                                        allowances_.of(account) + wanted_before(account, time, self()));
  const auto& voters = voters_.all();
  for (std::size_t i = 0; i < voters.size(); ++i) {
    const Answer& answer = claim.answers[index / wire::stakes_per_claim_max * voters.size() + i];
    if (answer.ceilings.empty()) continue;  // it is silent
    const wire::Ceiling& told = answer.ceilings[index % wire::stakes_per_claim_max];
    const wire::Ceiling known =
        allowances_.admitted_by(voters[i].origin, answer.counts_as, account, around.wall);
    room = saturating_sub(
        room, saturating_sub(told.current, known.current) + saturating_sub(told.previous, known.previous));
  }
  return room;
}

void ClaimExchange::ask_again(std::uint64_t time, const ClusterState& around, Effects& effects) {
  Open& claim = open_.at(time);
  claim.answers.clear();
  claim.questions_count = 0;
  if (++claim.attempt < 3) return ask(time, claim, around, effects);
  claim.ask_at = around.now + attempt_pause * (claim.attempt - 2);
  next_deadline_ = std::min(next_deadline_, claim.ask_at);
}

void ClaimExchange::on_joined(std::span<const std::size_t> moved, Instant now) {
  const std::size_t voters_count = voters_.all().size();
  for (auto& [time, claim] : open_) {
    if (claim.questions_count == 0) continue;  // it pauses between two attempts
    const std::size_t parts_count = parts_count_of(claim.wants);
    std::vector<Answer> answers(parts_count * voters_count);
    for (std::size_t i = 0; i < claim.answers.size(); ++i)
      answers[i / moved.size() * voters_count + moved[i % moved.size()]] = std::move(claim.answers[i]);
    claim.answers = std::move(answers);
    claim.owed_count += parts_count * (voters_count - moved.size());
    claim.ask_at = next_deadline_ = now;
  }
}

void ClaimExchange::end(std::uint64_t time) {
  for (const Want& want : open_.at(time).wants) {
    const auto found = by_key_.find(strict_key(want.account));
    auto& places = found->second;
    places.erase(
        std::find_if(places.begin(), places.end(), [&](const Place& place) { return place.time == time; }));
    if (places.empty()) by_key_.erase(found);
  }
  open_.erase(time);
}

}  // namespace starling
