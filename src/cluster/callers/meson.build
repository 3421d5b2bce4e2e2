callers_sources = files(
  'clue_exchange.cpp',
  'key_patterns.cpp',
  'name_book.cpp',
  'principal_text.cpp',
  'roster.cpp',
  'roster_exchange.cpp',
  'roster_writer.cpp',
  'secret_callers.cpp',
  'written_values.cpp')
