counter_lib = static_library('starling_counter', 'counter_table.cpp', 'row_ids.cpp', dependencies: [base_dep], override_options: whole_folder)
counter_dep = declare_dependency(link_with: counter_lib, dependencies: [base_dep])
