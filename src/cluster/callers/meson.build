callers_sources = files(
  'clue_pages.cpp',
  'key_patterns.cpp',
  'log_exchange.cpp',
  'name_book.cpp',
  'principal_text.cpp',
  'roster.cpp',
  'roster_pages.cpp',
  'roster_writer.cpp',
  'secret_callers.cpp',
  'written_values.cpp')
