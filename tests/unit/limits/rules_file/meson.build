unit_sources = files(
  'combinations_test.cpp',
  'config_file_combinations_test.cpp',
  'config_file_hostile_test.cpp',
  'config_file_merge_test.cpp',
  'config_file_rule_test.cpp',
  'config_file_test.cpp',
  'limits_reader_test.cpp',
  'config_file_text_test.cpp',
  'pattern_advice_test.cpp',
  'prices_reader_test.cpp',
  'replacement_check_test.cpp',
  'sent_reader_test.cpp',
)
