unit_sources = files(
  'counter_table_expiry_test.cpp',
  'counter_table_laws_test.cpp',
  'counter_table_test.cpp',
  'growing_index_test.cpp',
  'row_ids_test.cpp',
  'window_test.cpp',
)
