unit_sources = files(
  'callback_log_test.cpp',
  'caller_check_test.cpp',
  'engine_test.cpp',
  'node_misuse_test.cpp',
  'node_test.cpp',
  'options_reader_test.cpp',
  'program_text_test.cpp',
  'public_view_test.cpp',
  'stopper_test.cpp',
)
