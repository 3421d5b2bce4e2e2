unit_sources = files(
  'lease_test.cpp',
  'refunds_test.cpp',
  'sliding_window_test.cpp',
)
