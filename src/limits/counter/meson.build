counter_lib = static_library('starling_counter',
  'counter_table.cpp',
  'overflow_counts.cpp',
  'row_ids.cpp',
  'table_room.cpp',
  dependencies: [base_dep, absl_hash_map_dep, precompiled['base']], override_options: whole_folder)
counter_dep = declare_dependency(link_with: counter_lib, dependencies: [base_dep, absl_hash_map_dep])
