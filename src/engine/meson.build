engine_lib = static_library('starling_engine',
  'engine.cpp',
  'engine_corrections.cpp',
  'engine_overrides.cpp',
  'engine_saving.cpp',
  'name_exchange.cpp',
  'prepared_rules.cpp',
  'rules_digest.cpp',
  'rules_exchange.cpp',
  'top_board.cpp',
  'top_scan.cpp',
  'vitals_exchange.cpp',
  dependencies: [overrides_dep], override_options: whole_folder)
engine_dep = declare_dependency(link_with: engine_lib, dependencies: [overrides_dep])
