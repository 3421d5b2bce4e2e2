yaml_lib = static_library('starling_yaml', 'line_hints.cpp', 'manifests.cpp', 'odd_text.cpp', 'yaml_tree.cpp',
  dependencies: [base_dep, yaml_cpp_dep, fmt_dep, precompiled['base']], override_options: whole_folder)
yaml_dep = declare_dependency(link_with: yaml_lib, dependencies: [base_dep, fmt_dep])
