config_sources = files(
  'config_permissions.cpp',
  'config_source.cpp',
  'config_watcher.cpp',
  'disk_watcher.cpp',
  'envoy_folder.cpp',
  'key_file.cpp',
  'key_watcher.cpp',
  'node_name.cpp',
  'secret_file.cpp',
  'setting_specs.cpp',
  'settings.cpp')
