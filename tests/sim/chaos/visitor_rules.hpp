/// Draws the strict and confirmed rules, token buckets and bans of a run of `chaos.hpp`.
#pragma once

#include <initializer_list>
#include <string>

#include "base/random.hpp"
#include "rules/rules.hpp"

namespace starling::sim {

template <class T>
T pick(Random& random, std::initializer_list<T> choices) {
  return *(choices.begin() + random.below(choices.size()));
}

/// Draws only combinations that a rules file accepts. The rule has one limit, and matches a key with the
/// rule's own name, so no other rule sees its callers.
Rule draw_visitor_rule(Random& random, std::size_t number);
/// Likewise, but the rule has no ban and the default admission.
Rule draw_confirmed_rule(Random& random, std::size_t number);
/// Makes a confirmed rule optimistic.
void drop_confirmation(Rule& rule);

/// The hits that a rested caller may send at once.
Hits size_of(const Rule& rule);
/// For the story of a run.
/// The honest caller asks at half of the limit's rate. Where only failures count, it has none, and asks more
/// often.
Duration honest_interval_of(const Rule& rule);
std::string text_of(const Rule& rule);

}  // namespace starling::sim
