unit_sources = files(
  'allowances_test.cpp',
  'claim_exchange_test.cpp',
  'confirmation_test.cpp',
  'homes_test.cpp',
  'rechecks_test.cpp',
  'strict_admission_test.cpp',
  'voters_test.cpp',
)
