unit_sources = files(
  'name_lookup_test.cpp',
  'neighborhood_test.cpp',
  'own_addresses_test.cpp',
  'pod_home_test.cpp',
  'resolver_hostile_test.cpp',
  'resolver_test.cpp',
  'search_list_test.cpp',
)
