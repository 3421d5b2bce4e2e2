strict_sources = files(
  'allowances.cpp',
  'arrival_room.cpp',
  'attempt_grants.cpp',
  'claim_exchange.cpp',
  'claim_sender.cpp',
  'kept_request.cpp',
  'prover.cpp',
  'rechecks.cpp',
  'refills.cpp',
  'strict_admission.cpp',
  'voters.cpp',
  'waiting_requests.cpp')
