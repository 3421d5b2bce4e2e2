#include "strict/strict_admission.hpp"

#include <algorithm>
#include <span>
#include <utility>

namespace starling {
namespace {

/// A denial that may be wrong waits for at most so many attempts, so that no queue builds up under overload.
constexpr std::uint32_t doubting_attempts_max = 6;
/// Between them. A lease may have come back to a third node, which tells the lender with its next flush.
constexpr Duration doubting_pause = std::chrono::milliseconds(1);

void add_wants(std::span<const Want> more, std::map<CounterId, Want>& wants) {
  for (const Want& want : more) {
    const auto [found, is_new] = wants.try_emplace(strict_key(want.account), want);
    if (!is_new) found->second.hits += want.hits;
  }
}

bool is_denied_as_isolated(const AppliedLimits& applied) {
  for (const AppliedLimit& limit : applied.all)
    if (limit.status.denial == Denial::isolated && limit.status.enforced &&
        limit.rule->admission == Admission::strict)
      return true;
  return false;
}

}  // namespace

StrictAdmission::StrictAdmission(Duration wait_max, Limiter& limiter, const CounterTable& counters,
                                 const Membership& membership, Gossip& gossip, Conclude conclude)
    : wait_max_(wait_max),
      limiter_(limiter),
      counters_(counters),
      membership_(membership),
      gossip_(gossip),
      conclude_(std::move(conclude)),
      voters_(membership, wait_max / 2),
      allowances_(counters, gossip, limiter),
      claims_(voters_, allowances_, gossip, limiter.usage(), counters) {}

void StrictAdmission::on_rules() {
  const std::vector<Rule>& rules = limiter_.rules().rules;
  allowances_.set_rules_count(rules.size(), limiter_.changes().sent_tags());
  waiting_room_.set_rules_count(rules.size(), limiter_.changes().sent_tags());
  has_strict_rule_ =
      std::ranges::any_of(rules, [](const Rule& rule) { return rule.admission == Admission::strict; });
  // Members may come and go before the first request.
  is_in_use_ = is_in_use_ || has_strict_rule_;
}

void StrictAdmission::on_ready() {
  is_ready_ = true;
  has_met_all_ = voters_.are_seniors_here() && gossip_.catch_up().is_complete(voters_.juniors());
}

void StrictAdmission::refresh(Instant now) {
  is_in_use_ = true;
  // The nodes on the other side may forget this one, and then no answer of theirs counts its allowance.
  if (voters_.absent_count() > 0)
    has_met_all_ = false;
  else if (is_ready_ && !has_met_all_)
    on_ready();
  if (std::exchange(corrections_seen_, limiter_.usage().corrections_seen()) !=
      limiter_.usage().corrections_seen())
    allowances_.drop_grants();
  const bool has_changed = voters_.refresh();
  if (const auto& moved = voters_.moved(); has_changed && moved) {
    // If claims began anew, none would end while dozens of nodes join one after the other.
    allowances_.on_members(membership_.nodes_most());
    claims_.on_joined(*moved, now);
  } else if (has_changed) {
    begin_anew();
  }
  voters_.follow_missing(now);
}

void StrictAdmission::begin_anew() {
  allowances_.on_members(membership_.nodes_most());
  for (const auto& [claim_id, numbers] : std::exchange(claimed_, {})) {
    claims_.end(claim_id);
    for (const std::uint64_t number : numbers) queue(number);
  }
}

void StrictAdmission::queue(std::uint64_t number) {
  if (const auto found = waiting_.find(number); found != waiting_.end())
    unclaimed_.push(found->second.rule, number);
}

Denial StrictAdmission::veto_of(const Want& need, bool is_last, const ClusterState& around) const {
  if (!is_ready_ && !is_last) return Denial::unproved;
  const Denial for_missing =
      voters_.is_awaiting(around.now) && !is_last ? Denial::unproved : Denial::isolated;
  if (need.needs_all && (!has_met_all_ || around.isolated)) return for_missing;
  if (!is_ready_ || allowances_.of(need.account) >= need.hits) return Denial::none;
  if (need.needs_all && voters_.missing_count() > 0) return for_missing;
  return voters_.silent_count() == voters_.all().size() ? Denial::none : Denial::unproved;
}

std::optional<Want> StrictAdmission::need_of(const AppliedLimit& limit) {
  const LimitStatus& status = limit.status;
  if (limit.rule->admission != Admission::strict || status.unlimited || !status.enforced || status.hits == 0)
    return std::nullopt;
  if (limit.has_cost && limit.incurred > 0)
    return std::nullopt;  // a reported cost counts whatever the answer
  // Hits that the table will not count cannot be proved, and a flood of them would be a flood of claims.
  if (!counters_.has_room_for_own(limit.row, limit.counter)) return std::nullopt;
  Want need{.account = limit.account(),
            .hits = status.hits,
            .needs_all = limit.rule->when_isolated == WhenIsolated::deny};
  need.account.holder = {};
  need.account.limit = limit.judged.budget;
  if (need.account.has_second()) {  // claims are about one counter
    need.account.limit =
        saturating_sub(need.account.limit, limiter_.usage().booked(need.account.second(), counters_).sum());
    need.account.beside = {};
  }
  return need;
}

StrictAdmission::Finding StrictAdmission::examine(AppliedLimits& applied, bool is_last,
                                                  const ClusterState& around) {
  // A single node looks isolated from the moment when DNS lists a second one.
  ClusterState hoped = around;
  hoped.isolated = around.isolated && !voters_.is_awaiting(around.now);
  if (!limiter_.judge_all(applied, hoped, counters_).allowed)
    return {hoped.isolated && is_denied_as_isolated(applied) ? Verdict::misses_node : Verdict::denied};
  Needs needs;
  bool may_be_proved = false;
  bool has_veto = false;
  for (AppliedLimit& limit : applied.all) {
    const auto need = limit.status.denial == Denial::none ? need_of(limit) : std::nullopt;
    if (!need) continue;
    limit.veto = veto_of(needs.emplace_back(*need), is_last, around);
    has_veto = has_veto || limit.veto != Denial::none;
    may_be_proved = may_be_proved || limit.veto == Denial::unproved;
    if (limit.veto == Denial::isolated && !limit.rule->quota_mode) return {Verdict::misses_node};
  }
  // It waits also if an alternative has room, because all of them count it.
  if (may_be_proved && !is_last) return {Verdict::waits, std::move(needs)};
  if (!has_veto || limiter_.judge_all(applied, around, counters_).allowed)
    return {Verdict::passes, std::move(needs)};
  if (may_be_proved) return {Verdict::waits, std::move(needs)};
  return {Verdict::misses_node};
}

StrictAdmission::Needs StrictAdmission::find_doubts(const AppliedLimits& applied) {
  if (!is_ready_ || voters_.silent_count() == voters_.all().size()) return {};
  Needs doubts;
  for (const AppliedLimit& limit : applied.all) {
    const LimitStatus& status = limit.status;
    if (status.allowed || !status.enforced) continue;
    const auto need = status.denial == Denial::limit && status.limit > 0 ? need_of(limit) : std::nullopt;
    if (!need || (need->needs_all && !has_met_all_)) return {};
    doubts.push_back(*need);
  }
  return doubts;
}

bool StrictAdmission::expects_falls(const Account& account) const {
  return account.kind == LimitKind::at_once || limiter_.usage().has_refunds();
}

bool StrictAdmission::may_recheck(const Needs& needs, Instant now) const {
  return std::ranges::all_of(needs, [&](const Want& need) {
    return rechecks_.allows(need.account, expects_falls(need.account), now);
  });
}

bool StrictAdmission::is_doubtful(const Needs& needs, std::uint64_t claim_id,
                                  const ClusterState& around) const {
  const std::uint32_t attempts_count = claims_.attempts_count(claim_id);
  if (attempts_count >= doubting_attempts_max) return false;
  return std::ranges::any_of(needs, [&](const Want& need) {
    // The first attempt lets peers keep allowances, and does not make them publish.
    return (attempts_count == 1 && expects_falls(need.account)) || claims_.shows_room(claim_id, need, around);
  });
}

RuleTag StrictAdmission::unproved_rule(const AppliedLimits& applied) {
  for (const AppliedLimit& limit : applied.all)
    if (limit.veto == Denial::unproved) return limit.counter.label.rule();
  return unknown_rule_tag;
}

Hits StrictAdmission::refill_of(const Want& need, const ClusterState& around) const {
  const Hits used = limiter_.usage().balance(need.account, around, counters_).counted() + need.hits;
  // The last hits go only to requests that wait. To collect them from allowances would take more round trips.
  const Hits fair =
      saturating_sub(need.account.limit, used + need.account.limit / 32) / 2 / around.nodes_count;
  const Hits left = saturating_sub(allowances_.of(need.account), need.hits);
  return 2 * left >= fair || allowances_.full(need.account) ? 0 : fair - left;
}

CountedDecision StrictAdmission::finish(Verdict verdict, const Needs& needs, const Request& request,
                                        AppliedLimits& applied, BeginsCall begins, MayWait may_wait,
                                        const ClusterState& around) {
  ++counts_.decided;
  if (verdict == Verdict::waits) ++counts_.denied_unproved;
  if (verdict == Verdict::misses_node) ++counts_.denied_missing;
  if (verdict != Verdict::passes && verdict != Verdict::waits)
    return conclude_(request, applied, around, begins);
  const bool is_missing_any = !is_ready_ || voters_.missing_count() > 0 || gossip_.catch_up().lacks_counts();
  bool is_proved = true;
  for (const Want& need : needs) {
    // After a denial for lack of a proof, the client's next attempt should find one.
    const Hits refill = refill_of(need, around) + (verdict == Verdict::waits ? need.hits : 0);
    const bool can_ask = voters_.silent_count() < voters_.all().size() && !(need.needs_all && is_missing_any);
    // A refill costs a packet to and from each peer, and most callers never come back to this node. If one
    // does, it waits for a claim.
    const bool is_rare = verdict == Verdict::passes && may_wait == MayWait::yes &&
                         counters_.value(need.account.counter) / need.hits < around.nodes_count;
    if (refill >= need.hits && !is_rare && can_ask && refills_.size() < waiting_max &&
        !claims_.is_claimed(need.account))
      refills_[strict_key(need.account)] = {
          .account = need.account, .hits = refill, .needs_all = need.needs_all};
    if (verdict != Verdict::passes) continue;
    allowances_.spend(need.account, need.hits, around.now);
    is_proved = is_proved && !voters_.has_old() && (need.needs_all || !is_missing_any);
  }
  if (!is_proved) ++counts_.passed_unproved;
  return conclude_(request, applied, around, begins);
}

CountedDecision StrictAdmission::decide(const Request& request, AppliedLimits& applied, BeginsCall begins,
                                        MayWait may_wait, const ClusterState& around) {
  refresh(around.now);
  const auto [verdict, needs] = examine(applied, false, around);
  if (verdict == Verdict::denied && may_wait == MayWait::yes) {
    if (const Needs doubts = find_doubts(applied); !doubts.empty() && may_recheck(doubts, around.now)) {
      const RuleTag rule = doubts.front().account.counter.label.rule();
      if (!is_crowded(rule)) return begin_wait(request, doubts, begins, rule, around);
    }
  }
  if (verdict != Verdict::waits) return finish(verdict, needs, request, applied, begins, may_wait, around);
  const RuleTag rule = unproved_rule(applied);
  if (may_wait == MayWait::yes && !is_crowded(rule)) return begin_wait(request, needs, begins, rule, around);
  const bool passes = limiter_.judge_all(applied, around, counters_).allowed;
  if (may_wait == MayWait::yes && !passes) ++counts_.crowded_out;
  return finish(passes ? Verdict::passes : verdict, needs, request, applied, begins, may_wait, around);
}

bool StrictAdmission::is_crowded(RuleTag rule) const {
  // Decisions pile up only if the program that embeds this does not take them.
  return !waiting_room_.fits(rule) || decided_.size() >= 2 * waiting_max;
}

CountedDecision StrictAdmission::begin_wait(const Request& request, const Needs& needs, BeginsCall begins,
                                            RuleTag rule, const ClusterState& around) {
  CountedDecision later;
  later.allowed = false;
  later.waiting = ++counts_.waited;
  KeptRequest kept(request);
  waiting_room_.enter(rule, kept.bytes_count());
  waiting_.emplace_hint(waiting_.end(), later.waiting,
                        Waiting{.request = std::move(kept),
                                .begins = begins,
                                .since = around.now,
                                .rule = rule,
                                .rooms = rooms_of(needs, around)});
  unclaimed_.push(rule, later.waiting);
  return later;
}

std::vector<StrictAdmission::Room> StrictAdmission::rooms_of(const Needs& needs,
                                                             const ClusterState& around) const {
  std::vector<Room> rooms;
  for (const auto& [account, hits, needs_all, has_rival, known] : needs) {
    if (!is_ready_ || (!account.meter.reads_previous() && account.kind != LimitKind::at_once)) continue;
    const Hits spare =
        saturating_sub(account.limit, limiter_.usage().balance(account, around, counters_).counted() + hits);
    rooms.push_back({.id = account.counter, .charged_max = counters_.value(account.counter) + spare});
  }
  return rooms;
}

bool StrictAdmission::has_lost_room(AppliedLimits& applied, const std::vector<Room>& rooms) {
  for (const Room& room : rooms) {
    CounterId next = room.id;
    ++next.window.id.value;
    if (counters_.value(room.id) + counters_.value(next) <= room.charged_max) continue;
    for (AppliedLimit& limit : applied.all) {
      if (limit.counter.key != room.id.key || limit.veto != Denial::unproved || limit.rule->quota_mode)
        continue;
      limit.veto = Denial::limit;
      return true;
    }
  }
  return false;
}

StrictAdmission::Retry StrictAdmission::try_again(std::uint64_t number, Occasion occasion,
                                                  const ClusterState& around, std::uint64_t claim_id) {
  const bool is_last = occasion == Occasion::last;
  const auto found = waiting_.find(number);
  if (found == waiting_.end()) return {Wait::over};
  Waiting& waiting = found->second;
  AppliedLimits& applied = limiter_.find(waiting.request.get(), around.wall, counters_);
  auto [verdict, needs] = examine(applied, is_last, around);
  if (verdict == Verdict::denied) needs = find_doubts(applied);
  bool has_doubts = verdict == Verdict::denied && !needs.empty();
  if (verdict == Verdict::waits && occasion != Occasion::before_claim &&
      has_lost_room(applied, waiting.rooms)) {
    verdict = Verdict::denied;
    has_doubts = true;
  }
  if (verdict == Verdict::waits && !is_last) return {Wait::for_room, std::move(needs)};
  if (has_doubts && !is_last && may_recheck(needs, around.now) &&
      (occasion == Occasion::before_claim || is_doubtful(needs, claim_id, around)))
    return {Wait::for_falls, std::move(needs)};
  if (has_doubts && occasion != Occasion::before_claim)
    for (const Want& need : needs)
      rechecks_.on_in_vain(need.account, expects_falls(need.account), around.nodes_count, around.now);
  ClusterState late = around;
  if (const Duration waited = around.now - waiting.since; waited > wait_max_ / 4) late.held_up_for = waited;
  const CountedDecision decision =
      finish(verdict, needs, waiting.request.get(), applied, waiting.begins, MayWait::yes, late);
  counts_.waited_for += around.now - waiting.since;
  waiting_room_.leave(waiting.rule, waiting.request.bytes_count());
  decided_.emplace_back(number, std::move(waiting.request), decision, limiter_.shared_rules(), around.wall);
  waiting_.erase(found);
  return {Wait::over};
}

std::optional<LateDecision> StrictAdmission::take_decided() {
  if (decided_.empty()) return std::nullopt;
  std::optional<LateDecision> first(std::move(decided_.front()));
  decided_.pop_front();
  return first;
}

bool StrictAdmission::withdraw(std::uint64_t number) {
  const auto found = waiting_.find(number);
  if (found == waiting_.end()) return false;
  waiting_room_.leave(found->second.rule, found->second.request.bytes_count());
  waiting_.erase(found);
  return true;
}

/// Requests that wait meanwhile share the next claim. Otherwise a burst in a large cluster fills the egress
/// with questions, and the counts that would end them wait.
bool StrictAdmission::may_claim() const {
  constexpr std::size_t questions_max = 1024;
  return is_ready_ && (!unclaimed_.empty() || !refills_.empty()) && claims_.size() < claims_max &&
         claims_.size() * voters_.all().size() < questions_max;
}

void StrictAdmission::claim(const ClusterState& around, Effects& effects) {
  const std::size_t wants_max = claims_.wants_max(around.now);
  if (wants_max == 0) return;
  Wants wanted;
  std::vector<std::uint64_t> numbers;
  while (!unclaimed_.empty() && wanted.size() < wants_max) {
    const std::uint64_t number = unclaimed_.pop();
    const auto [wait, needs] = try_again(number, Occasion::before_claim, around);
    if (wait == Wait::over) continue;
    numbers.push_back(number);
    add_wants(needs, wanted);
  }
  unclaimed_.on_claimed();
  std::ranges::sort(numbers);
  for (auto& [key, want] : wanted)
    if (!claims_.is_claimed(want.account)) want.hits += refill_of(want, around);
  // Those that do not fit are left out. Their callers' next requests bring them back.
  for (const auto& refill : std::exchange(refills_, {}))
    if (wanted.size() < wants_max) wanted.insert(refill);
  if (wanted.empty()) return;
  std::vector<Want> wants;
  wants.reserve(wanted.size());
  for (const auto& [key, want] : wanted) wants.push_back(want);
  claimed_[claims_.begin(std::move(wants), around, effects)] = std::move(numbers);
}

void StrictAdmission::on_answers(std::uint64_t claim_id, const ClusterState& around, Effects& effects) {
  std::vector<Want>& wants = claims_.wants(claim_id);  // sorted by `strict_key`
  std::vector<Hits> granted(wants.size());
  for (std::size_t i = 0; i < wants.size(); ++i) {
    if (!wants[i].needs_all || voters_.missing_count() == 0)
      granted[i] = std::min(wants[i].hits, claims_.room(claim_id, i, around));
    allowances_.grant(wants[i].account, granted[i], around.now);
  }
  // False if the window or the limit is another one by now.
  const auto is_wanted = [&](const Want& need) {
    const auto found = std::ranges::lower_bound(wants, strict_key(need.account), {},
                                                [](const Want& want) { return strict_key(want.account); });
    return found != wants.end() && found->account.counter == need.account.counter &&
           found->account.limit == need.account.limit && found->hits >= need.hits;
  };
  Wants lacking;
  std::vector<std::uint64_t>& numbers = claimed_.at(claim_id);
  Duration pause = doubting_pause;
  for (const std::uint64_t number : std::exchange(numbers, {})) {
    const auto [wait, needs] = try_again(number, Occasion::after_claim, around, claim_id);
    if (wait == Wait::over) continue;
    if (!std::ranges::all_of(needs, is_wanted)) {
      queue(number);
      continue;
    }
    numbers.push_back(number);
    add_wants(needs, lacking);
    if (wait == Wait::for_room) pause = {};
  }
  for (std::size_t i = 0; i < wants.size(); ++i) {
    const auto found = lacking.find(strict_key(wants[i].account));
    // What a request still waits for stays in the claim, where no later one can take it.
    const bool goes_back = found != lacking.end() || wants[i].has_rival || allowances_.full(wants[i].account);
    const Hits unused = allowances_.take_back(wants[i].account, goes_back ? granted[i] : 0);
    wants[i].hits =
        found == lacking.end() ? 0 : std::min(found->second.hits, wants[i].hits - granted[i] + unused);
  }
  if (!numbers.empty()) return claims_.ask_again(claim_id, pause, around, effects);
  claims_.end(claim_id);
  claimed_.erase(claim_id);
}

Result<void> StrictAdmission::on_claim(const wire::Claim& message, const Address& from,
                                       const ClusterState& around, Effects& effects) {
  const Peer* peer = membership_.live_sender(message.sender, message.recipient, from);
  if (peer == nullptr) return fail(ErrorCode::unknown_sender);
  refresh(around.now);
  if (is_ready_) {
    claims_.on_message(message, *peer, around, effects);
    return {};
  }
  // A peer that does not know this node yet may take the room that it would keep.
  wire::Claim for_all = message;
  for (wire::Stake& stake : for_all.stakes) stake.keep = 0;
  claims_.on_message(for_all, *peer, around, effects);
  return {};
}

/// Hits that were far from the old limit may be near the new one, and free parts rely on knowing those.
void StrictAdmission::follow_limits(Instant now, Effects& effects) {
  if (std::exchange(limits_changes_, limiter_.changes().strict_count()) == limiter_.changes().strict_count())
    return;
  if (is_in_use_) begin_anew();
  if (has_strict_rule_) gossip_.send_everything(now, effects);
}

/// A grant is unsound if a peer still had another limit, or did not know of a correction. Overrides and
/// corrections are not in a peer's digest, but reach it within one sweep.
void StrictAdmission::follow_peers() {
  std::uint64_t digest = limits_changes_ + corrections_seen_;
  for (const auto& [origin, peer] : membership_.peers())
    if (peer.live()) digest += peer.rules_digest - membership_.rules_digest();
  if (limits_swept_ != std::array{digest, digest}) begin_anew();
  limits_swept_ = {limits_swept_[1], digest};
}

void StrictAdmission::on_tick(const ClusterState& around, Effects& effects) {
  follow_limits(around.now, effects);
  if (!is_in_use_) return;
  refresh(around.now);
  for (const std::uint64_t claim_id : claims_.on_tick(around, effects)) on_answers(claim_id, around, effects);
  while (!waiting_.empty() && waiting_.begin()->second.since + wait_max_ <= around.now)
    try_again(waiting_.begin()->first, Occasion::last, around);
  if (may_claim()) claim(around, effects);
  if (next_sweep_ > around.now) return;
  next_sweep_ = around.now + std::chrono::seconds(1);
  follow_peers();
  allowances_.sweep(around.now, around.wall);
  rechecks_.sweep(around.now);
  unclaimed_.erase_if([&](std::uint64_t number) { return !waiting_.contains(number); });
}

Instant StrictAdmission::next_deadline() const {
  if (!is_in_use_) return never;
  return std::min({may_claim() ? claims_.next_claim() : never, claims_.next_deadline(),
                   waiting_.empty() ? never : waiting_.begin()->second.since + wait_max_});
}

StrictCounts StrictAdmission::counts() const {
  StrictCounts counts = counts_;
  counts.waiting = waiting_.size();
  counts.allowances = allowances_.size();
  counts.silent_peers = voters_.silent_count();
  return counts;
}

}  // namespace starling
