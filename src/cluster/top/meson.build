top_sources = files(
  'caller_terms.cpp',
  'counter_reader.cpp',
  'denied_sketch.cpp',
  'name_exchange.cpp',
  'peak_sketch.cpp',
  'survey.cpp',
  'top_board.cpp',
  'top_scan.cpp',
  'top_scans.cpp',
  'usage_list.cpp',
  'use_profile.cpp')
