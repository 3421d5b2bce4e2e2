unit_sources = files(
  'call_test.cpp',
  'health_test.cpp',
  'http2_test.cpp',
  'memory_test.cpp',
  'message_reader_test.cpp',
  'percent_encoding_test.cpp',
  'rate_limit_service_test.cpp',
  'request_head_test.cpp',
  'rls_codec_test.cpp',
  'server_test.cpp',
)
