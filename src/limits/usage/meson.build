usage_sources = files(
  'calls.cpp',
  'lease.cpp',
  'leases.cpp',
  'open_calls.cpp',
  'refunds.cpp',
  'sliding_window.cpp')
