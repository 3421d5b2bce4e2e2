# Apart from the others: a new commit compiles this file alone. Repositories above the sources are none of ours.
fs = import('fs')
build_cpp = vcs_tag(
  input: 'build.cpp.in', output: 'build.cpp', replace_string: '@COMMIT@', fallback: '',
  command: ['env', 'GIT_CEILING_DIRECTORIES=' + fs.parent(meson.project_source_root()),
            # It never fails, because newer Mesons replace an empty fallback with the version.
            'sh', '-c', 'git -c "safe.directory=*" describe --always --dirty "--exclude=*" --abbrev=12 2>/dev/null || true'])
build_lib = static_library('starling_build', build_cpp, include_directories: [include_dir, src_dir],
  cpp_args: '-DSTARLING_VERSION="@0@"'.format(meson.project_version()))

base_lib = static_library('starling_base', 'amount_text.cpp', 'base64.cpp', 'check.cpp', 'endpoint.cpp', 'json_text.cpp', 'keyed_hash.cpp', 'shown_text.cpp',
  'fingerprint.cpp',
  'format.cpp',
  'attribute_map.cpp',
  'header_families.cpp',
  'letter_case.cpp',
  'nearest_word.cpp',
  'rule_room.cpp',
  'secret_keys.cpp',
  'surrogates.cpp',
  'text_buffer.cpp',
  'utc_text.cpp',
  'utf8.cpp',
  'visible_text.cpp',
  include_directories: [include_dir, src_dir], dependencies: [fmt_dep, sodium_dep, utf8proc_dep, absl_time_dep], override_options: whole_folder)
base_dep = declare_dependency(link_with: [base_lib, build_lib], include_directories: [include_dir, src_dir],
  dependencies: [fmt_dep, sodium_dep, utf8proc_dep, absl_time_dep])
