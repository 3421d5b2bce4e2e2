# Debian 12 has llhttp only as C sources, which are compiled here as they are; newer releases have a library.
llhttp_dep = dependency('libllhttp', static: is_static, required: false, method: 'pkg-config')
if not llhttp_dep.found()
  llhttp_inc = include_directories(get_option('llhttp_include'), is_system: true)
  llhttp_lib = static_library('llhttp',
    get_option('llhttp_dir') / 'api.c', get_option('llhttp_dir') / 'http.c', get_option('llhttp_dir') / 'llhttp.c',
    include_directories: llhttp_inc,
    override_options: ['werror=false', 'warning_level=0', 'unity=off'])
  llhttp_dep = declare_dependency(link_with: llhttp_lib, include_directories: llhttp_inc)
endif

http_lib = static_library('starling_http',
  'body_reader.cpp',
  'client.cpp',
  'connection.cpp',
  'exchange.cpp',
  'head_parser.cpp',
  'head_scanner.cpp',
  'header_cache.cpp',
  'host_lookup.cpp',
  'query.cpp',
  'request_line.cpp',
  'response.cpp',
  'response_queue.cpp',
  'server.cpp',
  'url.cpp',
  dependencies: [base_dep, frontend_dep, io_dep, tls_dep, fmt_dep, llhttp_dep, cares_dep, precompiled['base']], override_options: whole_folder)
http_dep = declare_dependency(link_with: http_lib, dependencies: [base_dep, frontend_dep, io_dep, tls_dep, fmt_dep])
