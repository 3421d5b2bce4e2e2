#include "rules_file/queue_check.hpp"

#include <algorithm>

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

}  // namespace

bool can_match_one_check(const Rule& one, const Rule& other) {
  // A key that only one rule names excludes nothing, because a check can have further keys.
  for (const Matcher& own : one.match)
    for (const Matcher& theirs : other.match)
      if (own.key == theirs.key && !can_match_one_value(own, theirs)) return false;
  return true;
}

}  // namespace starling
