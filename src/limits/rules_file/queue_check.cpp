#include "rules_file/queue_check.hpp"

#include <algorithm>

#include "rules/matching.hpp"

namespace starling {
namespace {

bool can_match_one_value(const Matcher& one, const Matcher& other) {
  // A value that fits both also does so in lower case.
  const bool folds = one.ignores_case != other.ignores_case;
  const auto overlaps = [&](const Matcher& choice) {
    return folds ? one.in_lower_case().overlaps(choice.in_lower_case()) : one.overlaps(choice);
  };
  return std::ranges::any_of(other.alternatives(), overlaps);
}

/// True if all requests of one caller of `inner` are those of one caller of `outer`.
bool lies_within(const Rule& inner, const Rule& outer) {
  const auto matcher_of = [&](std::string_view key) {
    const auto found = std::ranges::find(inner.match, key, &Matcher::key);
    return found == inner.match.end() ? nullptr : &*found;
  };
  const bool is_covered = std::ranges::all_of(outer.match, [&](const Matcher& wide) {
    const Matcher* own = matcher_of(wide.key);
    return own != nullptr && wide.covers(*own);
  });

  // Each key that tells the outer callers apart must have one value for an inner caller.
  bool has_one_caller = true;
  for_each_caller_key(outer, [&](std::string_view key) {
    const Matcher* own = matcher_of(key);
    bool is_fixed = own != nullptr && own->kind == Matcher::Kind::equal;
    for_each_caller_key(inner, [&](std::string_view other) { is_fixed = is_fixed || other == key; });
    has_one_caller = has_one_caller && is_fixed;
  });
  return is_covered && has_one_caller;
}

}  // namespace

bool can_match_one_check(const Rule& one, const Rule& other) {
  // A key that only one rule names excludes nothing, because a check can have further keys.
  for (const Matcher& own : one.match)
    for (const Matcher& theirs : other.match)
      if (own.key == theirs.key && !can_match_one_value(own, theirs)) return false;
  return true;
}

bool queues_cross(const Rule& one, const Rule& other) {
  return can_match_one_check(one, other) && !lies_within(one, other) && !lies_within(other, one);
}

}  // namespace starling
