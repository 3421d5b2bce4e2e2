unit_sources = files(
  'engine_options_test.cpp',
  'released_state_test.cpp',
  'evicted_bills_test.cpp',
  'save_waiters_test.cpp',
  'saved_file_test.cpp',
  'service_manager_test.cpp',
  'state_keeper_test.cpp',
)
unit_args = ['-DSTARLING_RELEASES="@0@"'.format(meson.project_source_root() / 'tests/releases')]
