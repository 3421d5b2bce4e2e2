unit_sources = files(
  'log_line_test.cpp',
  'log_writer_test.cpp',
)
