wire_lib = static_library('starling_wire',
  'claim_codec.cpp',
  'decoder.cpp',
  'encoder.cpp',
  'header.cpp',
  'key_ring.cpp',
  'names_codec.cpp',
  'unsealer.cpp',
  'overrides_codec.cpp',
  'seal.cpp',
  'sealer.cpp',
  starling_fbs,
  dependencies: [base_dep, flatbuffers_dep, sodium_dep, precompiled['base']], override_options: whole_folder)
wire_dep = declare_dependency(link_with: wire_lib, dependencies: [base_dep, flatbuffers_dep])
