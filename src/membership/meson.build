membership_lib = static_library('starling_membership', 'address_book.cpp', 'census.cpp', 'inquiries.cpp',
  'membership.cpp', 'own_addresses.cpp', 'peer.cpp', 'peer_delay.cpp', 'regions.cpp',
  dependencies: [wire_dep], override_options: whole_folder)
membership_dep = declare_dependency(link_with: membership_lib, dependencies: [wire_dep])
