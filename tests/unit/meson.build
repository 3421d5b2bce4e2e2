# One executable per layer, linked only with that layer and its allowed dependencies: a test that uses more does not link.
# Each folder lists its tests in `unit_sources`.
if not cpp.has_header('doctest/doctest.h')
  error('doctest/doctest.h not found: install doctest-dev, or configure with -Dtests=false')
endif

unit_layers = {
  'base': base_dep,
  'counter': counter_dep,
  'calendar': calendar_dep,
  'yaml': yaml_dep,
  'limiter': limiter_dep,
  'import': import_dep,
  'wire': wire_dep,
  'membership': membership_dep,
  'gossip': gossip_dep,
  'overrides': overrides_dep,
  'engine': engine_dep,
  'frontend': frontend_dep,
  'io': io_dep,
  'log': log_dep,
  'http': http_dep,
  'grpc': grpc_dep,
  'node': node_dep,
  'embed': embed_dep,
  'check': check_dep,
  'spoe': spoe_dep,
  'admin': admin_dep,
  'metrics': metrics_dep,
  'rls': [check_dep, grpc_dep],  # one protocol in two encodings, JSON and protobuf; only this test needs both
  'cli': cli_dep,
}

# doctest's own code is compiled only once. Test code is not optimised, because compiling takes longer than running.
doctest_main = static_library('doctest_main', 'main.cpp', override_options: ['optimization=0'])

foreach layer, layer_dep : unit_layers
  unit_sources = []
  unit_args = []
  subdir(layer)
  if unit_sources.length() > 0
    test('unit_' + layer,
      executable('unit_' + layer, unit_sources, dependencies: [layer_dep], link_whole: doctest_main,
        cpp_args: unit_args, override_options: ['optimization=0']),
      suite: 'unit', timeout: 300)
  endif
endforeach
