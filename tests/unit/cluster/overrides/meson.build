unit_sources = files(
  'hybrid_clock_test.cpp',
  'override_entry_test.cpp',
  'override_sync_test.cpp',
  'override_table_test.cpp',
)
