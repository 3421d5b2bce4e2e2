/// Finds keys that rules use, but that `--attributes` does not have and no request has sent. A rule with such
/// a key in `match` applies to nothing. A rule with such a key in `by` counts all callers as one.
///
/// A missing key is only a suspicion, because a gateway can also send keys in the query of a check or by
/// gRPC. Keys are searched only if `--attributes` is set, and only in rules of the default domain, which HTTP
/// checks have unless they name another. A key is dropped for good when the first request has it.
#pragma once

#include <starling/request.hpp>

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/attribute_map.hpp"
#include "rules/rules.hpp"

namespace starling {

class MissingKeys {
 public:
  static constexpr std::size_t keys_max = 8;      ///< searched for at the same time
  static constexpr std::size_t brought_max = 64;  ///< keys of requests, remembered for later rules
  /// After this many requests without the key, the advice is a thing to do and not only a note.
  static constexpr std::uint64_t requests_certain = 100;

  struct Key {
    std::string key;
    std::string rule;             ///< the first rule that uses it
    std::size_t rules_count = 1;  ///< number of rules that use it
  };

  /// Call this when new rules are in force.
  void on_rules(const RuleSet& rules, const AttributeMap& attributes);
  /// Cost: one branch if no key is missing.
  void on_request(const Request& request) {
    if (!keys_.empty()) look(request);
  }

  const std::vector<Key>& keys() const { return keys_; }
  /// Requests since the rules came into force, as long as keys are missing. None of them had any of `keys`.
  std::uint64_t requests() const { return requests_; }

 private:
  void look(const Request& request);

  std::vector<Key> keys_;
  std::vector<std::string> brought_;
  std::uint64_t requests_ = 0;
};

/// "user (rule per-user), plan (rule gold and 2 more)".
std::string text_of(const std::vector<MissingKeys::Key>& keys);

}  // namespace starling
