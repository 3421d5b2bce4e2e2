#include "rules/prepared_rules.hpp"

#include <utility>

#include "rules/rules_digest.hpp"

namespace starling {

PreparedRules::PreparedRules(RuleSet set, const KeyedHash& hash)
    : indexed(std::move(set), hash),
      digest(rules_digest(*indexed.rules, hash)),
      span_ms_smallest(indexed.rules->span_ms_smallest()) {}

}  // namespace starling
