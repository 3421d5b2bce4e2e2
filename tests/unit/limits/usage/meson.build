unit_sources = files(
  'bill_test.cpp',
  'lease_test.cpp',
  'refunds_test.cpp',
  'report_verdict_test.cpp',
  'rolling_window_test.cpp',
  'sliding_window_test.cpp',
  'token_bucket_test.cpp',
)
