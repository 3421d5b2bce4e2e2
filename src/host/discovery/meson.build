discovery_sources = files(
  'neighborhood.cpp',
  'own_addresses.cpp',
  'pod_home.cpp',
  'resolver.cpp',
  'search_list.cpp')
