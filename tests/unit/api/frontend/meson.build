unit_sources = files(
  'call_report_test.cpp',
  'openai_error_test.cpp',
  'policy_names_test.cpp',
  'ranked_limits_test.cpp',
  'rate_limit_headers_test.cpp',
  'rls_answer_test.cpp',
  'rls_request_test.cpp',
)
