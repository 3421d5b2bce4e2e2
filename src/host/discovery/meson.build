discovery_sources = files(
  'neighborhood.cpp',
  'own_addresses.cpp',
  'resolver.cpp',
  'search_list.cpp')
