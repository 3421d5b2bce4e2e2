embed_lib = static_library('starling_embed',
  'callback_log.cpp',
  'caller_check.cpp',
  'engine.cpp',
  'node.cpp',
  'options_reader.cpp',
  'program_text.cpp',
  'public_view.cpp',
  'stopper.cpp',
  dependencies: [node_dep, precompiled['engine']], override_options: whole_folder)
embed_dep = declare_dependency(link_with: embed_lib, dependencies: [node_dep])

# What `meson install` gives to programs that embed: the headers, one archive, one pkg-config file.
starling_lib = static_library('starling',
  link_whole: [embed_lib, node_lib, log_lib, io_lib, engine_lib, gossip_lib, rules_file_lib, wire_lib,
               limiter_lib, calendar_lib, counter_lib, yaml_lib, base_lib, build_lib],
  install: true)

# The same for Meson: `dependency('starling')`, where this project is a subproject. Our compiler flags are not passed on.
starling_dep = declare_dependency(link_with: starling_lib, include_directories: include_dir, version: meson.project_version(),
  dependencies: [uv_dep, threads_dep, cares_dep.partial_dependency(links: true, link_args: true),
                 sodium_dep.partial_dependency(links: true, link_args: true),
                 utf8proc_dep.partial_dependency(links: true, link_args: true),
                 yaml_cpp_dep.partial_dependency(links: true, link_args: true),
                 absl_hash_map_dep.partial_dependency(links: true, link_args: true),
                 absl_time_dep.partial_dependency(links: true, link_args: true)])
meson.override_dependency('starling', starling_dep)

# Relative to the file itself, so that a staged (DESTDIR) or moved tree works as it is.
pkgconfig_dir = get_option('libdir') / 'pkgconfig'
prefix_from_pkgconfig = '${pcfiledir}'
foreach part : pkgconfig_dir.split('/')
  prefix_from_pkgconfig = prefix_from_pkgconfig / '..'
endforeach
configure_file(input: 'starling.pc.in', output: 'starling.pc', install_dir: pkgconfig_dir, install_tag: 'devel',
  configuration: {
    'PREFIX': prefix_from_pkgconfig,
    'LIBDIR': get_option('libdir'),
    'INCLUDEDIR': get_option('includedir'),
    'VERSION': meson.project_version(),
  })
