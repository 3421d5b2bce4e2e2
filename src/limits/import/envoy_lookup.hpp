/// Flattens Envoy's tree of descriptors into lists. For each tuple of keys, a list has the patterns of values
/// in the order in which Envoy tries them. The first pattern that matches decides.
///
/// The reference service goes down one level per entry of a descriptor. It takes the child with exactly that
/// value, else the first wildcard that matches, else the bare key. It never goes back, and it finds a limit
/// only if descriptor and path in the tree end together. So walking all children in this order finds
/// everything that a tuple of keys can match.
///
/// The hard case: a child hides its siblings even if nothing below it matches. So after the outcomes below a
/// child comes an outcome without a limit (`EnvoyOutcome::descriptor` is null).
///
/// Patterns that can never be first, and outcomes without a limit that hide nothing, are left out.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "import/envoy_tree.hpp"
#include "import/report.hpp"

namespace starling {

inline constexpr std::size_t envoy_outcomes_max = 500'000;  ///< in all lists together, before any is left out

struct EnvoyOutcome {
  std::vector<Matcher> pattern;                 ///< one for each of `EnvoyLookup::keys`, in that order
  std::vector<std::string> shared;              ///< keys whose values all share one counter
  const EnvoyDescriptor* descriptor = nullptr;  ///< the one with the limit; null: no limit
};

/// Everything that descriptors with these keys, in this order, can match.
struct EnvoyLookup {
  std::vector<std::string> keys;
  std::vector<EnvoyOutcome> outcomes;
};

/// Returns false only if no values match both.
bool overlap(const std::vector<Matcher>& a, const std::vector<Matcher>& b);
/// Returns true only if all values that match `inner` also match `outer`.
bool covers(const std::vector<Matcher>& outer, const std::vector<Matcher>& inner);

/// `EnvoyOutcome::descriptor` points into `tree`. Returns an empty list after an error.
std::vector<EnvoyLookup> envoy_lookups(const EnvoyTree& tree, ImportReport& report);

}  // namespace starling
