grpc_lib = static_library('starling_grpc',
  'connection.cpp',
  'counters.cpp',
  'health.cpp',
  'message_reader.cpp',
  'percent_encoding.cpp',
  'rate_limit_service.cpp',
  'request_head.cpp',
  'rls_codec.cpp',
  'server.cpp',
  'session.cpp',
  'session_answers.cpp',
  dependencies: [base_dep, frontend_dep, io_dep, nghttp2_dep, fmt_dep, precompiled['base']], override_options: whole_folder)
grpc_dep = declare_dependency(link_with: grpc_lib, dependencies: [base_dep, frontend_dep, io_dep, nghttp2_dep, fmt_dep])
