unit_sources = files(
  'config_permissions_test.cpp',
  'config_source_test.cpp',
  'config_watcher_test.cpp',
  'disk_watcher_test.cpp',
  'key_file_test.cpp',
  'key_watcher_test.cpp',
  'settings_error_test.cpp',
  'settings_test.cpp',
)
