unit_sources = files(
  'key_patterns_test.cpp',
  'log_exchange_test.cpp',
  'name_book_test.cpp',
  'principal_text_test.cpp',
  'roster_test.cpp',
  'secret_callers_test.cpp',
)
