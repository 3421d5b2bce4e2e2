top_sources = files(
  'counter_reader.cpp',
  'denied_sketch.cpp',
  'name_exchange.cpp',
  'top_board.cpp',
  'top_scan.cpp',
  'usage_list.cpp')
