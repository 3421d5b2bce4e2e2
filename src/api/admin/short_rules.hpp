/// Builds the short form of the rules for `/v1/status`, as JSON text. `/v1/rules` has the details.
///
/// 10,000 rules are 3 MB of text, and building it would delay the gateways. Almost all of it changes only
/// with the rules file, so the thread that reads the file builds the text. Runtime overrides change two
/// values per rule; these are replaced when the document is requested.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "admin/override_index.hpp"
#include "admin/shown_values.hpp"
#include "engine/view.hpp"
#include "rules/rules.hpp"

namespace starling::admin {

class ShortRules {
 public:
  /// More rules are left out: their text would delay the requests of gateways.
  static constexpr std::size_t rules_max = 10'000;

  /// An empty list.
  ShortRules() : text_("[]") {}
  /// Reads only `set`, so it can run on any thread.
  explicit ShortRules(const RuleSet& set, const ShownValues& values = {});
  /// How many values such a text hides. A node learns from requests which keys are secret, so this can
  /// change.
  static std::size_t hidden_count(const RuleSet& set, const ShownValues& values);

  /// The list without runtime overrides.
  const std::string& text() const { return text_; }
  /// The list with `overrides` applied. `set` must be the rules from which this object was built.
  std::string text_with(const std::vector<OverrideView>& overrides, const RuleSet& set) const;

 private:
  /// The positions in `text_` of the two values of a rule that overrides can change.
  struct Places {
    std::size_t learning_begin = 0;
    std::size_t learning_end = 0;
    std::size_t runtime_begin = 0;  ///< `live_limits` and `live_count`
    std::size_t runtime_end = 0;
  };

  void append(const RuleSet& set, const Rule& rule, const ShownValues& values);

  std::string text_;
  std::vector<Places> places_;  ///< in the order of the rules
};

}  // namespace starling::admin
