top_sources = files(
  'denied_sketch.cpp',
  'name_exchange.cpp',
  'top_board.cpp',
  'top_scan.cpp')
