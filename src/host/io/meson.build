io_lib = static_library('starling_io',
  'after_closing.cpp',
  'background.cpp',
  'client_stream.cpp',
  'client_user.cpp',
  'descriptors.cpp',
  'loop.cpp',
  'loop_meter.cpp',
  'memory_limit.cpp',
  'precise_timer.cpp',
  'sigpipe.cpp',
  'slice_runner.cpp',
  'socket_address.cpp',
  'stream_listener.cpp',
  'udp_socket.cpp',
  'unix_address.cpp',
  'unix_datagrams.cpp',
  'unix_socket.cpp',
  dependencies: [base_dep, uv_dep, threads_dep, fmt_dep, precompiled['base']], override_options: whole_folder)
io_dep = declare_dependency(link_with: io_lib, dependencies: [base_dep, uv_dep, threads_dep, fmt_dep])

# A library of its own, so that a program that embeds a node needs no OpenSSL.
if has_binary
  tls_lib = static_library('starling_io_tls', 'tls_acceptor.cpp', 'tls_context.cpp', 'tls_session.cpp',
    dependencies: [io_dep, openssl_dep, precompiled['base']], override_options: whole_folder)
  tls_dep = declare_dependency(link_with: tls_lib, dependencies: [io_dep, openssl_dep])
endif
