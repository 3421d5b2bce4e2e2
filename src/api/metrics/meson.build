metrics_lib = static_library('starling_metrics',
  'decision_families.cpp',
  'family_list.cpp',
  'gossip_families.cpp',
  'label_text.cpp',
  'node_families.cpp',
  'page.cpp',
  'peer_families.cpp',
  'process_usage.cpp',
  'rule_families.cpp',
  'unmatched_families.cpp',
  dependencies: [base_dep, frontend_dep, node_dep, precompiled['engine']], override_options: whole_folder)
metrics_dep = declare_dependency(link_with: metrics_lib, dependencies: [base_dep, frontend_dep, node_dep])
