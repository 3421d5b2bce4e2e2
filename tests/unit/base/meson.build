unit_sources = files('amount_text_test.cpp',
  'duration_histogram_test.cpp',
  'fingerprint_test.cpp',
  'attribute_map_test.cpp',
  'header_families_test.cpp',
  'secret_keys_test.cpp', 'endpoint_test.cpp', 'ids_test.cpp', 'json_text_test.cpp', 'keyed_hash_test.cpp',
  'random_test.cpp', 'row_array_test.cpp', 'rule_room_test.cpp', 'shown_text_test.cpp', 'slice_test.cpp', 'text_buffer_test.cpp', 'utc_text_test.cpp', 'utf8_test.cpp', 'visible_text_test.cpp', 'zeroed_array_test.cpp')
