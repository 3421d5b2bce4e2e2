unit_sources = files(
  'denial_log_test.cpp',
  'differing_rules_test.cpp',
  'incidents_test.cpp',
  'key_advice_test.cpp',
  'missing_keys_test.cpp',
  'override_texts_test.cpp',
  'peer_log_test.cpp',
  'refused_senders_test.cpp',
  'rule_advice_test.cpp',
  'standstill_test.cpp',
  'status_test.cpp',
  'unmatched_requests_test.cpp',
)
