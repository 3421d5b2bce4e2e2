/// Makes names for rules that are unique, short enough for the rules file, and close to the wanted name.
#pragma once

#include <string>
#include <unordered_map>

namespace starling {

class RuleNames {
 public:
  /// A name that is too long ends with a hash instead. Counts belong to names, and a number would give those
  /// of one rule to another when the list changes.
  static std::string shortened(const std::string& name);

  /// The following names belong together. If another group has a name already, `prefix` and a dot are put in
  /// front of it.
  void begin_group(std::string prefix);
  /// Returns `wanted` if the name is free, else `wanted` with a number appended. Long names are cut.
  std::string take(const std::string& wanted);

 private:
  std::unordered_map<std::string, int> taken_;  // and by which group
  std::string prefix_;
  int group_ = 0;
};

}  // namespace starling
