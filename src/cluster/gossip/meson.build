gossip_lib = static_library('starling_gossip', membership_sources,
  'catch_up.cpp', 'delta_pager.cpp', 'egress.cpp', 'gossip.cpp', 'region_relay.cpp', 'repair.cpp', 'streams.cpp',
  'origin_table.cpp', 'publish_log.cpp', 'publish_queue.cpp', 'delta_cache.cpp', 'succession.cpp', 'long_windows.cpp',
  'delta_saver.cpp', 'gap_targets.cpp', 'hint_table.cpp', 'publisher.cpp', 'watchers.cpp',
  dependencies: [wire_dep, absl_hash_map_dep, precompiled['base']], override_options: whole_folder)
gossip_dep = declare_dependency(link_with: gossip_lib, dependencies: [wire_dep, absl_hash_map_dep])
