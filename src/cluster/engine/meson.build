engine_lib = static_library('starling_engine', overrides_sources, callers_sources, top_sources, strict_sources,
  'counter_views.cpp',
  'engine.cpp',
  'engine_corrections.cpp',
  'engine_saving.cpp',
  'live_origins.cpp',
  'peer_views.cpp',
  'rules_exchange.cpp',
  'runtime_overrides.cpp',
  'secret_overrides.cpp',
  'spare_windows.cpp',
  'vitals_exchange.cpp',
  dependencies: [limiter_dep, gossip_dep], override_options: whole_folder)
engine_dep = declare_dependency(link_with: engine_lib, dependencies: [limiter_dep, gossip_dep])
