#include "import/envoy.hpp"

#include <algorithm>
#include <iterator>

#include "import/envoy_lookup.hpp"
#include "import/envoy_rules.hpp"
#include "import/envoy_tree.hpp"
#include "import/rule_names.hpp"

namespace starling {

std::optional<Imported> import_envoy(std::span<const YamlDocument> documents, ImportFor use,
                                     ImportReport& report) {
  const std::vector<EnvoyTree> trees = read_envoy_trees(documents, use, report);
  if (report.has_errors() || trees.empty()) return std::nullopt;
  Imported imported;
  imported.rules.domain = trees.front().domain;
  RuleNames names;
  for (const EnvoyTree& tree : trees) {
    names.begin_group(tree.domain);
    std::vector<Rule> rules = envoy_rules(tree.domain, envoy_lookups(tree, report), names, use, report);
    if (tree.domain != imported.rules.domain)
      for (Rule& rule : rules) rule.domain = tree.domain;
    if (rules.empty() && tree.domain != imported.rules.domain)
      imported.rules.empty_domains.push_back(tree.domain);
    std::move(rules.begin(), rules.end(), std::back_inserter(imported.rules.rules));
  }
  std::ranges::sort(imported.rules.empty_domains);
  imported.explanation = {
      "Each rule applies to descriptors with exactly these keys (`exact`), in any order. Envoy tries exact",
      "values, then wildcards, then the bare key. Here the most general one is the rule, the others are its",
      "`overrides`. An override with `unlimited` means that Envoy finds no limit, or an unlimited one.",
  };
  const bool all_name_the_domain =
      trees.size() > 1 ||
      std::all_of(imported.rules.rules.begin(), imported.rules.rules.end(),
                  [&](const Rule& rule) { return rule.name.starts_with(trees.front().domain + '.'); });
  if (!all_name_the_domain)
    imported.explanation.insert(
        imported.explanation.end(),
        {"Limits keep their names. In a directory of rules each name must be unique. If another domain there",
         "uses the same name, import the files of both domains together."});
  return imported;
}

}  // namespace starling
