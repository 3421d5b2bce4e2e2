node_lib = static_library('starling_node', discovery_sources, config_sources, health_sources,
  'engine_driver.cpp',
  'engine_options.cpp',
  'given_secrets.cpp',
  'open_log.cpp',
  'saved_file.cpp',
  'saved_folder.cpp',
  'sent_rules.cpp',
  'service_manager.cpp',
  'state_keeper.cpp',
  'waiting_clients.cpp',
  dependencies: [engine_dep, rules_file_dep, log_dep, cares_dep], override_options: whole_folder)
node_dep = declare_dependency(link_with: node_lib, dependencies: [engine_dep, rules_file_dep, log_dep, cares_dep])
