# By default each target runs its corpus as an ordinary test; with -Dfuzz=true (scripts/fuzz) it is a libFuzzer program.
# fuzz_targets: name -> libraries to link.
fuzz_targets = {
  'query': http_dep,
  'call_report': limiter_dep,
  'http_request': check_dep,
  'http_connection': check_dep,
  'datagram': engine_dep,
  'delta': engine_dep,
  'heartbeat': engine_dep,
  'engine': engine_dep,
  'rules': node_dep,
  'key_file': node_dep,
  'saved_file': node_dep,
  'import': import_dep,
  'xds': xds_dep,
  'dns': node_dep,
  'overrides': cli_dep,
  'address_list': cli_dep,
  'usage_query': admin_dep,
  'rls_json': check_dep,
  'rls_message': grpc_dep,
  'grpc_session': grpc_dep,
  'spoe': spoe_dep,
  'nginx_answer': declare_dependency(sources: files('../../src/nginx/starling_answer.c')),
}

fuzz_sources = []
fuzz_deps = [frontend_dep, engine_dep, rules_file_dep]
foreach target, target_dep : fuzz_targets
  if get_option('fuzz')
    executable('fuzz_' + target, target + '.cpp', 'libfuzzer.cpp', dependencies: [target_dep, fuzz_deps],
      link_args: '-fsanitize=fuzzer', build_by_default: false)
  else
    fuzz_sources += target + '.cpp'
    fuzz_deps += target_dep
  endif
endforeach

if not get_option('fuzz')
  # One program, because a replay takes far less time than reading its headers.
  fuzz_replay = executable('fuzz_replay', 'replay.cpp', fuzz_sources, dependencies: fuzz_deps,
    override_options: whole_folder + ['optimization=0'])
  foreach target : fuzz_targets.keys()
    test('fuzz ' + target.replace('_', ' '), fuzz_replay, args: [target, meson.current_source_dir() / 'corpus' / target],
      suite: ['fuzz', 'long'], timeout: 120)
  endforeach
endif
