unit_sources = files(
  'after_closing_test.cpp',
  'client_user_test.cpp',
  'descriptors_test.cpp',
  'loop_test.cpp',
  'memory_limit_test.cpp',
  'precise_timer_test.cpp',
  'sigpipe_test.cpp',
  'slice_runner_test.cpp',
  'udp_socket_test.cpp',
  'unix_address_test.cpp',
  'unix_datagrams_test.cpp',
  'unix_socket_test.cpp',
)
