strict_sources = files(
  'allowances.cpp',
  'claim_exchange.cpp',
  'kept_request.cpp',
  'rechecks.cpp',
  'strict_admission.cpp',
  'voters.cpp')
