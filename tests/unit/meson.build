# One executable per layer, linked only with that layer and its allowed dependencies: a test that uses more does not link.
# Each folder lists its tests in `unit_sources`.
if not cpp.has_header('doctest/doctest.h')
  error('doctest/doctest.h not found: install doctest-dev, or configure with -Dtests=false')
endif

unit_layers = {
  'base': base_dep,
  'limits/counter': counter_dep,
  'limits/calendar': calendar_dep,
  'limits/yaml': yaml_dep,
  'limits/rules': rules_file_dep,
  'limits/rules_file': rules_file_dep,
  'limits/import': import_dep,
  'limits/usage': rules_file_dep,
  'limits/limiter': rules_file_dep,
  'api/frontend': frontend_dep,
  'cluster/wire': wire_dep,
  'cluster/membership': gossip_dep,
  'cluster/gossip': gossip_dep,
  'cluster/overrides': [engine_dep, rules_file_dep],
  'cluster/callers': [engine_dep, rules_file_dep],
  'cluster/top': [engine_dep, rules_file_dep],
  'cluster/strict': engine_dep,
  'cluster/engine': [engine_dep, rules_file_dep],
  'host/io': io_dep,
  'host/log': log_dep,
  'host/discovery': node_dep,
  'host/config': node_dep,
  'host/health': node_dep,
  'host/node': node_dep,
  'host/embed': embed_dep,
  'api/http': http_dep,
  'api/grpc': grpc_dep,
  'api/check': [check_dep, rules_file_dep],
  'api/spoe': spoe_dep,
  'api/admin': admin_dep,
  'api/metrics': metrics_dep,
  'api/rls': [check_dep, grpc_dep, rules_file_dep],  # one protocol in two encodings, JSON and protobuf
  'cli': cli_dep,
}

# With clang 22, doctest names tests by their lines, which collide when files are compiled as one.
doctest_args = ['-DDOCTEST_CONFIG_SUPER_FAST_ASSERTS', '-DDOCTEST_COUNTER=__COUNTER__']
# Tests ignore the results of steps that only set the scene, but std::expected is [[nodiscard]].
doctest_args += '-Wno-unused-result'
if cpp.get_id() == 'clang'
  doctest_args += cpp.get_supported_arguments('-Wno-c2y-extensions', '-Wno-unused-value')
endif

# doctest's own code is compiled only once. Test code is not optimised, because compiling takes longer than running.
doctest_main = static_library('doctest_main', 'main.cpp', override_options: ['optimization=0'])
doctest_dep = declare_dependency(link_whole: doctest_main, compile_args: doctest_args)

# As in src/meson.build, but without optimisation. If a copy does not fit a program's flags, g++ reads the header itself.
precompiled_tests = {'base': [], 'engine': []}
if cpp.get_id() == 'gcc' and get_option('b_pch')
  foreach name, folder : {'base': 'base/precompiled', 'engine': 'cluster/engine/precompiled'}
    header = name + '_tests.hpp'
    holder = static_library(name + '_tests', configure_file(output: name + '_empty.cpp', configuration: {}), cpp_pch: folder / header,
      cpp_args: doctest_args, dependencies: [name == 'base' ? base_dep : rules_file_dep, threads_dep],
      pic: false, override_options: ['optimization=0'])
    stamp = custom_target(output: name + '_tests_stamp.hpp', depends: holder, command: ['touch', '@OUTPUT@'])
    precompiled_tests += {name: declare_dependency(sources: stamp, include_directories: folder, dependencies: threads_dep,
      compile_args: ['-iquote', holder.full_path() + '.p', '-include', header, '-include', name + '_tests_stamp.hpp',
        '-Wno-invalid-pch'] + doctest_args)}
  endforeach
endif
# The other layers include so little of the engine's header that it would cost them time.
large_layers = ['rules', 'usage', 'limiter', 'overrides', 'callers', 'top', 'strict', 'engine', 'config', 'health', 'node', 'embed',
  'grpc', 'check', 'spoe', 'admin', 'metrics', 'rls', 'cli']

# A slow clock imitates a fast machine. It cannot be preloaded beside a sanitizer, or into a program in an emulator.
with_slow_clock = find_program('with-slow-clock')
can_slow_clock = get_option('b_sanitize') == 'none' and not meson.is_cross_build()

unit_programs = []
foreach folder, layer_dep : unit_layers
  layer = fs.name(folder)
  unit_sources = []
  unit_args = []
  subdir(folder)
  if unit_sources.length() > 0
    unit_program = executable('unit_' + layer, unit_sources,
      dependencies: [layer_dep, doctest_dep, precompiled_tests[layer in large_layers ? 'engine' : 'base']],
      cpp_args: unit_args, override_options: whole_folder + ['optimization=0'])
    # Cases whose names begin with "long:" take several seconds each.
    has_long = layer in ['counter', 'rules', 'rules_file', 'import', 'wire', 'membership', 'engine', 'cli']
    test('unit_' + layer, unit_program, args: has_long ? '-tce=long:*' : [], suite: 'unit', timeout: 300)
    if has_long
      test('unit_' + layer + ' long', unit_program, args: '-tc=long:*', suite: ['unit', 'long'], timeout: 300)
    endif
    # The other layers get their time as an argument.
    reads_clock = folder.startswith('host/') or folder.startswith('api/') or folder == 'cli'
    if reads_clock and can_slow_clock
      test('unit_' + layer + ' on a fast machine', with_slow_clock, args: unit_program, suite: ['fast-machine', 'long'], timeout: 300)
    endif
    unit_programs += unit_program
  endif
endforeach
