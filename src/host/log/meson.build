log_lib = static_library('starling_log',
  'log.cpp',
  'log_line.cpp',
  'log_writer.cpp',
  dependencies: [base_dep, io_dep, threads_dep, fmt_dep, precompiled['base']], override_options: whole_folder)
log_dep = declare_dependency(link_with: log_lib, dependencies: [base_dep, io_dep, threads_dep, fmt_dep])
