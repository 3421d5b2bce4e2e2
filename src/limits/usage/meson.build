usage_sources = files(
  'bill.cpp',
  'calls.cpp',
  'corrections.cpp',
  'lease.cpp',
  'leases.cpp',
  'meter.cpp',
  'open_calls.cpp',
  'receipts.cpp',
  'refunds.cpp',
  'relayed_refunds.cpp',
  'settlement.cpp',
  'sliding_window.cpp',
  'usage.cpp')
