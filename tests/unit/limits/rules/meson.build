unit_sources = files(
  'caller_lists_test.cpp',
  'duration_text_test.cpp',
  'match_index_test.cpp',
  'matcher_test.cpp',
  'matching_test.cpp',
  'network_test.cpp',
  'principal_hash_test.cpp',
  'rule_edits_test.cpp',
  'rule_finder_test.cpp',
  'rule_index_test.cpp',
  'rule_overrides_test.cpp',
  'rules_test.cpp',
)
