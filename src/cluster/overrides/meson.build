overrides_sources = files(
  'override_catalog.cpp',
  'override_entry.cpp',
  'override_sync.cpp',
  'override_table.cpp',
  'tombstones.cpp')
