unit_sources = files(
  'denied_sketch_test.cpp',
  'survey_test.cpp',
  'top_scans_test.cpp', 'top_test.cpp',
  'usage_list_test.cpp',
)
