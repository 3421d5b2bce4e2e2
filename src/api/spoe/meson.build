spoe_deps = [base_dep, frontend_dep, io_dep, http_dep, check_dep, fmt_dep]
spoe_lib = static_library('starling_spoe', 'agent.cpp', 'frame.cpp', 'named_calls.cpp', 'server.cpp', 'session.cpp',
  dependencies: [spoe_deps, precompiled['base']], override_options: whole_folder)
spoe_dep = declare_dependency(link_with: spoe_lib, dependencies: spoe_deps)
