#include "callers/name_book.hpp"

#include <absl/hash/hash.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

#include "base/check.hpp"
#include "base/prefetch.hpp"

namespace starling {
namespace {

/// Differs in each process, so that no client can choose keys that crowd one part of the index.
std::uint32_t hash_of(CounterKey key) {
  return static_cast<std::uint32_t>(absl::Hash<CounterKey>{}(key));
}

PackedUint<6> packed(Hits limit) {
  return PackedUint<6>(std::min(limit, PackedUint<6>::max));
}

/// `substr` may throw, so the compiler does not always inline it, and every new caller would pay for the
/// call.
std::string_view at_most(std::string_view text, std::size_t bytes_max) {
  return {text.data(), std::min(text.size(), bytes_max)};
}

}  // namespace

NameBook::NameBook(std::size_t names_max)
    : names_max_(names_max), index_(static_cast<std::uint32_t>(names_max)) {
  STARLING_CHECK(names_max > 0 && names_max < GrowingIndex::none / 2);
  // Reserve address space now, without touching the memory: growing later would move all rows and stall one
  // request.
  rows_.reserve(names_max);
}

CounterName NameBook::name_of(const Row& row) {
  const auto& [rule, window_s, ends_s] = row.rule->first;
  std::array<std::uint64_t, 2> states{};
  if (row.has_caller) std::memcpy(states.data(), row.principal.get() + row.principal_bytes, sizeof states);
  return CounterName{.rule = rule,
                     .principal = {row.principal.get(), row.principal_bytes},
                     .window_s = window_s,
                     .limit = row.limit.value(),
                     .ends_s = ends_s,
                     .caller = states[0],
                     .group = states[1]};
}

std::uint32_t NameBook::find_row(CounterKey key) const {
  return index_.find(hash_of(key), [&](std::uint32_t row) { return rows_[row].key == key; });
}

void NameBook::prefetch(CounterKey key) const {
  index_.prefetch(hash_of(key));
}

bool NameBook::touch(CounterKey key, Hits limit) {
  const std::uint32_t at = find_row(key);
  if (at == GrowingIndex::none) return false;
  rows_[at].limit = packed(limit);
  rows_[at].warm = true;
  return true;
}

std::uint32_t NameBook::take_row() {
  if (rows_.size() < names_max_) {
    rows_.emplace_back();
    return static_cast<std::uint32_t>(rows_.size() - 1);
  }
  // Ends in the second round at the latest: the hand unmarks each name that it passes, and at most a quarter
  // of the names are within a reserve.
  for (;;) {
    const std::uint32_t at = hand_;
    hand_ = (hand_ + 1) % static_cast<std::uint32_t>(rows_.size());
    if (!rows_[at].warm && 4 * rules_.size() * rows_[at].rule->second > names_max_) {
      index_.erase(hash_of(rows_[at].key), at);
      leave_rule(rows_[at].rule);
      prefetch(rows_[hand_].key);  // most likely the next to be replaced
      return at;
    }
    rows_[at].warm = false;
  }
}

NameBook::Rules::iterator NameBook::take_rule(const CounterName& name) {
  const std::string_view rule = at_most(name.rule, rule_text_bytes_max);
  const std::tuple wanted(rule, name.window_s, name.ends_s);
  // Nearly every new caller belongs to the same rule as the previous one.
  if (!last_rule_ || (*last_rule_)->first != wanted) {
    last_rule_ = rules_.find(wanted);
    if (*last_rule_ == rules_.end())
      last_rule_ = rules_.emplace(std::tuple(std::string(rule), name.window_s, name.ends_s), 0).first;
  }
  ++(*last_rule_)->second;
  return *last_rule_;
}

void NameBook::leave_rule(Rules::iterator rule) {
  if (--rule->second > 0) return;
  last_rule_.reset();
  rules_.erase(rule);
}

void NameBook::put_at(std::uint32_t at, CounterKey key, const CounterName& name) {
  // Allocated with its exact length, because there are thousands of them.
  const std::string_view principal = at_most(name.principal, principal_text_bytes_max);
  const std::array states{name.caller, name.group};
  const bool has_caller = name.caller != 0;
  std::unique_ptr<char[]> text(new char[principal.size() + (has_caller ? sizeof states : 0)]);
  if (has_caller) std::memcpy(text.get() + principal.size(), states.data(), sizeof states);
  principal.copy(text.get(), principal.size());
  const Rules::iterator rule = take_rule(name);

  const bool is_known = at != GrowingIndex::none;
  if (is_known) {
    leave_rule(rows_[at].rule);
  } else {
    at = take_row();
    rows_[at].key = key;
    index_.insert(
        hash_of(key), at, [this](std::uint32_t row) { return hash_of(rows_[row].key); },
        [this](std::uint32_t row) { prefetch_at(&rows_[row]); });
  }
  rows_[at] = Row{.key = key,
                  .rule = rule,
                  .principal = std::move(text),
                  .limit = packed(name.limit),
                  .principal_bytes = static_cast<std::uint16_t>(principal.size() & 0x3FFF),
                  .has_caller = has_caller,
                  .warm = is_known};
}

std::optional<CounterName> NameBook::find(CounterKey key) {
  const std::uint32_t at = find_row(key);
  if (at == GrowingIndex::none) return std::nullopt;
  rows_[at].warm = true;
  return name_of(rows_[at]);
}

std::optional<CounterName> NameBook::peek(CounterKey key) const {
  const std::uint32_t at = find_row(key);
  if (at == GrowingIndex::none) return std::nullopt;
  return name_of(rows_[at]);
}

}  // namespace starling
