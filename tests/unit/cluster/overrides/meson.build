unit_sources = files(
  'bounds_test.cpp',
  'hybrid_clock_test.cpp',
  'override_entry_test.cpp',
  'override_sync_test.cpp',
  'override_table_test.cpp',
  'tombstones_test.cpp',
)
