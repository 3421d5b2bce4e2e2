unit_sources = files(
  'access_test.cpp',
  'admin_api_test.cpp',
  'override_json_test.cpp',
  'override_reach_test.cpp',
  'page_api_test.cpp',
  'rules_json_test.cpp',
  'short_rules_test.cpp',
  'token_file_test.cpp',
  'top_json_test.cpp',
)
