unit_sources = files(
  'line_hints_test.cpp',
  'manifests_test.cpp',
  'odd_text_test.cpp',
  'yaml_tree_test.cpp',
)
