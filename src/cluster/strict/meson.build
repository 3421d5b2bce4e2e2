strict_sources = files(
  'allowances.cpp',
  'arrival_room.cpp',
  'attempt_grants.cpp',
  'claim_exchange.cpp',
  'kept_request.cpp',
  'prover.cpp',
  'rechecks.cpp',
  'refills.cpp',
  'strict_admission.cpp',
  'voters.cpp',
  'waiting_requests.cpp')
