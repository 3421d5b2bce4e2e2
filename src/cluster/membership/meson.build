membership_sources = files(
  'address_book.cpp',
  'census.cpp',
  'foreigners.cpp',
  'inquiries.cpp',
  'installation.cpp',
  'membership.cpp',
  'own_addresses.cpp',
  'peer.cpp',
  'peer_delay.cpp',
  'regions.cpp',
  'vacancies.cpp')
