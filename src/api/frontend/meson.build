frontend_lib = static_library('starling_frontend',
  'call_report.cpp',
  'denial_reason.cpp',
  'given_leases.cpp',
  'openai_error.cpp',
  'policy_names.cpp',
  'ranked_limits.cpp',
  'rate_limit_headers.cpp',
  'rls_answer.cpp',
  'rls_decider.cpp',
  'rls_request.cpp',
  dependencies: [base_dep, fmt_dep, precompiled['base']], override_options: whole_folder)
frontend_dep = declare_dependency(link_with: frontend_lib, dependencies: [base_dep, fmt_dep])
