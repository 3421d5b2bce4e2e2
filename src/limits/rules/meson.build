rules_sources = files(
  'caller_lists.cpp',
  'duration_text.cpp',
  'match_index.cpp',
  'matcher.cpp',
  'matching.cpp',
  'network.cpp',
  'prepared_rules.cpp',
  'rule_edits.cpp',
  'rule_finder.cpp',
  'rule_index.cpp',
  'rule_overrides.cpp',
  'rules.cpp',
  'rules_digest.cpp')
