unit_sources = files(
  'allocation_test.cpp',
  'encodings_test.cpp',
  'semantics_test.cpp',
)
