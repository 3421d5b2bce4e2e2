#include "callers/roster.hpp"

#include <absl/hash/hash.h>

#include <algorithm>
#include <tuple>
#include <utility>
#include <vector>

#include "base/prefetch.hpp"
#include "callers/name_book.hpp"
#include "rules/limit_window.hpp"

namespace starling {
namespace {

/// Counters expire a few at a time. One that outlived its row would be listed as a caller without a name.
constexpr std::uint64_t row_outlives_counter_ms = 60'000;

std::uint64_t row_expires_ms(const Roster::Term& term) {
  return WindowRetention{}.expires_ms(Roster::envelope_of(term)) + row_outlives_counter_ms;
}

/// Terms come over the network and from files.
bool is_kept_term(const Roster::Term& term, WallTime wall) {
  return period_of_window(term.window_s) != Period::none && term.loss <= Roster::Loss::older_node &&
         WindowRetention{}.accepts(Roster::envelope_of(term), wall) && term.begins_s < term.ends_s &&
         term.ends_s <= term.next_ends_s &&
         term.next_ends_s - term.begins_s <= 3 * std::uint64_t{term.window_s};
}

/// Equal on all nodes, because it is part of their digests (FNV-1a). 0 for an empty name.
std::uint64_t hash_of_rule(std::string_view rule) {
  std::uint64_t hash = 0;
  for (const char each : rule) hash = (hash ^ static_cast<std::uint8_t>(each)) * 0x100'0000'01B3;
  return hash;
}

/// Terms have the name of their rule, and not the tag of its counters.
RuleTag tag_of_term(const Roster::Term& term) {
  return rule_tag_of(hash_of_rule(term.rule));
}

/// Keys of counters are hashes, so no caller has this one.
CounterKey key_of_loss(const Window& envelope, std::string_view rule, Roster::Loss loss) {
  return CounterKey{hash_of_rule(rule) * 0x9E37'79B9'7F4A'7C15 ^
                    (envelope.id.value << 16U |
                     static_cast<std::uint64_t>(period_of_window(envelope.length_s)) << 8U |
                     static_cast<std::uint64_t>(loss))};
}

/// Differs in each process, so that no client can choose keys that crowd one part of the index.
std::uint32_t roster_hash_of(CounterKey key) {
  return static_cast<std::uint32_t>(absl::Hash<CounterKey>{}(key));
}

/// Rows take at most twice the size (`add_loss`). Beyond that, only a few losses for each envelope are added.
std::uint32_t roster_rows_max(std::size_t bytes_max) {
  constexpr std::size_t losses_beyond_max = 4096;
  return static_cast<std::uint32_t>(2 * bytes_max / Roster::row_bytes + losses_beyond_max);
}

}  // namespace

Roster::Roster(std::size_t bytes_max) : room_(bytes_max), index_(roster_rows_max(bytes_max)) {}

void Roster::set_rules_count(std::size_t count, std::span<const std::string_view> sent) {
  std::vector<RuleTag> tags;
  tags.reserve(sent.size());
  for (const std::string_view rule : sent) tags.push_back(rule_tag_of(hash_of_rule(rule)));
  room_.set_rules_count(count, tags);
}

bool Roster::Before::operator()(const Term& a, const Term& b) const {
  const auto numbers = [](const Term& term) {
    return std::tuple(term.window_s, term.begins_s, term.ends_s, term.next_ends_s, term.loss);
  };
  return numbers(a) != numbers(b) ? numbers(a) < numbers(b) : a.rule.compare(b.rule) < 0;
}

Roster::Entry Roster::entry_of(const Row& row) {
  Entry entry{.key = row.key, .term = &row.term->first, .is_own = row.is_own};
  if (row.principal) entry.principal = std::string_view(row.principal.get(), row.principal_bytes);
  return entry;
}

std::uint64_t Roster::digest_of(const Row& row) {
  const std::uint64_t mixed =
      (row.key.value + (row.principal ? 0x9E37'79B9'7F4A'7C15 : 0)) * 0xD6E8'FEB8'6659'FD93;
  return mixed ^ mixed >> 32U;
}

Roster::Slot Roster::slot_of(CounterKey key) const {
  return index_.find(roster_hash_of(key), [&](Slot slot) { return rows_[slot].key == key; });
}

std::optional<Roster::Entry> Roster::find(CounterKey key) const {
  const Slot slot = slot_of(key);
  if (slot == no_slot) return std::nullopt;
  return entry_of(rows_[slot]);
}

void Roster::prefetch(CounterKey key) const {
  index_.prefetch(roster_hash_of(key));
}

void Roster::add(const Entry& entry, WallTime wall) {
  const Term& term = *entry.term;
  if (!is_kept_term(term, wall)) return;
  if (term.loss != Loss::none) return add_loss(envelope_of(term), term.rule, term.loss, wall);
  const Slot slot = slot_of(entry.key);
  Row* row = slot == no_slot ? nullptr : &rows_[slot];
  // A peer has met the same caller, and was the first to tell all nodes.
  if (row != nullptr && !entry.is_own && entry.principal) disown_if_held(*row);
  if (row != nullptr && (row->principal || !entry.principal)) return;
  if (!room_.fits(tag_of_term(term))) return add_loss(envelope_of(term), term.rule, Loss::names_full, wall);
  if (row != nullptr) erase(order_.find(row->position));
  put(entry);
}

void Roster::add_loss(const Window& envelope, std::string_view rule, Loss loss, WallTime wall) {
  // Losses are entered in a full roster too. Only a forger names so many rules that they need a bound.
  if (room_.total() > 2 * room_.size()) rule = {};
  const CounterKey key = key_of_loss(envelope, rule, loss);
  if (slot_of(key) != no_slot) return;
  const std::uint64_t end_s = envelope.end_ms() / 1000;
  const Term term{.rule = std::string(rule),
                  .window_s = envelope.length_s,
                  .begins_s = end_s - envelope.length_s,
                  .ends_s = end_s,
                  .next_ends_s = end_s,
                  .loss = loss};
  if (is_kept_term(term, wall)) put({.key = key, .term = &term, .is_own = true});
}

void Roster::put(const Entry& entry) {
  const auto [term, is_new] = terms_.try_emplace(*entry.term, 0);
  ++term->second;
  next_expiry_ms_ = std::min(next_expiry_ms_, row_expires_ms(term->first));
  Row row{.key = entry.key, .position = end_, .term = term, .principal = {}, .is_own = entry.is_own};
  if (entry.principal) {
    const std::string_view text = entry.principal->substr(0, principal_text_bytes_max);
    row.principal = std::make_unique<char[]>(text.size());
    row.principal_bytes = static_cast<std::uint16_t>(text.copy(row.principal.get(), text.size()));
  }
  room_.take(tag_of_term(term->first),
             row_bytes + row.principal_bytes + (is_new ? term_bytes + term->first.rule.size() : 0));
  digest_ += digest_of(row);
  if (entry.is_own) {
    if (!holds_rows()) held_ = {.from = end_};
    ++held_.count;
    held_.digest += digest_of(row);
  }
  store(std::move(row));
  ++end_;
  if (entry.is_own && (!entry.may_wait || held_.count >= held_rows_max)) release();
}

void Roster::store(Row row) {
  Slot slot = first_free_;
  if (slot == no_slot) {
    slot = static_cast<Slot>(rows_.size());
    rows_.push_back(std::move(row));
  } else {
    first_free_ = rows_[slot].next_free;
    rows_[slot] = std::move(row);
  }

  index_.insert(
      roster_hash_of(rows_[slot].key), slot, [this](Slot other) { return roster_hash_of(rows_[other].key); },
      [this](Slot other) { prefetch_at(&rows_[other]); });
  order_.emplace_hint(order_.end(), rows_[slot].position, slot);
}

void Roster::release() {
  if (holds_rows()) own_end_ = end_;
  held_ = {};
}

void Roster::release_overdue(Instant now) {
  held_.until = std::min(held_.until, now + held_for_max);
  if (held_.until <= now) release();
}

void Roster::disown_if_held(Row& row) {
  if (!row.is_own || row.position < shared_end()) return;
  row.is_own = false;
  --held_.count;
  held_.digest -= digest_of(row);
}

Roster::Order::iterator Roster::erase(Order::iterator at) {
  const Slot slot = at->second;
  Row& row = rows_[slot];
  disown_if_held(row);
  const RuleTag rule = tag_of_term(row.term->first);
  room_.give_back(rule, row_bytes + row.principal_bytes);
  digest_ -= digest_of(row);
  index_.erase(roster_hash_of(row.key), slot);
  if (--row.term->second == 0) {
    room_.give_back(rule, term_bytes + row.term->first.rule.size());
    terms_.erase(row.term);
  }

  row.principal.reset();
  row.next_free = std::exchange(first_free_, slot);
  return order_.erase(at);
}

void Roster::expire(WallTime wall) {
  const std::uint64_t now_ms = ms_since_epoch(wall);
  if (!swept_to_) {
    if (now_ms < next_expiry_ms_) return;
    swept_to_ = 0;
    next_expiry_ms_ = std::numeric_limits<std::uint64_t>::max();
  }
  auto at = order_.lower_bound(*swept_to_);
  for (std::size_t i = 0; i < swept_per_call_max && at != order_.end(); ++i) {
    const std::uint64_t expires_ms = row_expires_ms(rows_[at->second].term->first);
    if (expires_ms > now_ms) next_expiry_ms_ = std::min(next_expiry_ms_, expires_ms);
    at = expires_ms > now_ms ? std::next(at) : erase(at);
  }
  swept_to_.reset();
  if (at != order_.end()) swept_to_ = at->first;
}

}  // namespace starling
