/// A descriptor as a rule with `ignore_case` sees it: the values of these keys are in lower case.
#pragma once

#include <string>
#include <vector>

#include "base/letter_case.hpp"
#include "rules/rules.hpp"

namespace starling {

class FoldedDescriptor {
 public:
  /// Valid until the next call, and as long as `given`.
  Descriptor of(const Rule& rule, Descriptor given) {
    if (rule.ignore_case.empty()) return given;
    entries_.assign(given.entries.begin(), given.entries.end());
    texts_.clear();
    texts_.reserve(2 * entries_.size());  // so that views of short texts stay valid
    for (Entry& entry : entries_) {
      if (entry.is_stand_in || !rule.ignores_case(entry.key)) continue;
      for (std::string_view* text : {&entry.value, &entry.counted_as})
        if (has_capitals(*text)) *text = texts_.emplace_back(lower_case(*text));
    }
    given.entries = entries_;
    return given;
  }

 private:
  std::vector<Entry> entries_;
  std::vector<std::string> texts_;
};

}  // namespace starling
