xds_lib = static_library('starling_xds',
  'ads_stream.cpp',
  'client.cpp',
  'discovery_codec.cpp',
  'envoy_config.cpp',
  'saved_rules.cpp',
  dependencies: [import_dep, engine_dep, http_dep, grpc_dep, nghttp2_dep, sodium_dep], override_options: lightly_optimised)
xds_dep = declare_dependency(link_with: xds_lib, dependencies: [import_dep, engine_dep, http_dep, grpc_dep])
