unit_sources = files(
  'envoy_differential_test.cpp',
  'envoy_file_choice_test.cpp',
  'envoy_files_test.cpp',
  'envoy_test.cpp',
  'examples_test.cpp',
  'hostile_text_test.cpp',
  'import_test.cpp',
  'kong_export_test.cpp',
  'kong_resources_test.cpp',
  'kong_test.cpp',
  'native_text_test.cpp',
  'rule_names_test.cpp',
  'spinnaker_test.cpp',
)
unit_args = ['-DIMPORT_EXAMPLES="@0@"'.format(meson.current_source_dir() / 'examples')]
