membership_sources = files(
  'address_book.cpp',
  'census.cpp',
  'foreigners.cpp',
  'inquiries.cpp',
  'installation.cpp',
  'membership.cpp',
  'own_addresses.cpp',
  'own_region.cpp',
  'peer.cpp',
  'peer_delay.cpp',
  'vacancies.cpp')
