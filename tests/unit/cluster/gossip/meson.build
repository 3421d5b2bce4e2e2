unit_sources = files(
  'bounds_test.cpp',
  'delta_pager_test.cpp',
  'egress_test.cpp',
  'hint_table_test.cpp',
  'origin_table_test.cpp',
  'publish_log_test.cpp',
  'publish_queue_test.cpp',
  'catch_up_test.cpp', 'delta_cache_test.cpp',
  'succession_test.cpp',
)
