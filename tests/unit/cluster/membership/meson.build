unit_sources = files('census_test.cpp', 'inquiries_test.cpp', 'membership_test.cpp', 'own_addresses_test.cpp',
  'peer_delay_test.cpp',
  'heartbeat_loss_test.cpp')
