# Tests with real processes on private loopback networks. Each file also runs alone, see harness/__init__.py.
integration_env = {
  'MALLOC_PERTURB_': '0',  # set by Meson otherwise; it would fill the memory of a million counters at the start of each node
  'STARLING_BINARY': starling_exe.full_path(),
  'PYTHONDONTWRITEBYTECODE': '1',
}

# These need root, or much CPU time.
long_themes = ['admin_access', 'advised_rules', 'bind', 'heartbeat_socket', 'http_hostile', 'image', 'keys', 'listed_networks',
  'many_gateways', 'network', 'records', 'regions', 'saturated', 'saved_counts', 'sent_limits', 'suggest', 'tls', 'top']
foreach theme : [
  'discovery',
  'one_limit',
  'restart',
  'billing',
  'blocks',
  'lists',
  'published_ranges',
  'on_call',
  'records',
  'starts',
  'saturated',
  'saved_counts',
  'default_state',
  'confirmed_changes',
  'counters',
  'secrets',
  'hidden_keys',
  'late_join',
  'leave',
  'drain',
  'logs',
  'arrivals',
  'attributes',
  'bad_input',
  'config_validate',
  'pipeline',
  'rule_keys',
  'networks',
  'advised_rules',
  'garbage',
  'grpc',
  'headers',
  'image',
  'reports',
  'plain_budgets',
  'refused_overrides',
  'running_calls',
  'slots',
  'abandoned_checks',
  'prices',
  'model_clients',
  'strict',
  'confirmed',
  'demo',
  'shaping',
  'fair_shares',
  'sent_limits',
  'suggest',
  'rls_json',
  'http_hostile',
  'many_gateways',
  'second_tries',
  'settings',
  'first_start',
  'surroundings',
  'manual',
  'operator_guides',
  'limit_guides',
  'reload',
  'teams',
  'edits',
  'keys',
  'network',
  'heartbeat_socket',
  'pods',
  'listed_networks',
  'bind',
  'regions',
  'overrides',
  'admin_api',
  'admin_access',
  'customer_overrides',
  'estimates',
  'cli',
  'doctor',
  'tls',
  'import',
  'top',
  'metrics',
  'unmatched',
  'watch',
  'unix_socket',
  'cluster_accounts',
  'whole_life',
  'chaos_accounts',
]
  test(theme.replace('_', ' '),
    python,
    args: files('test_@0@.py'.format(theme)),
    env: integration_env,
    depends: [starling_exe, starling_load],
    suite: ['integration'] + (theme in long_themes ? ['long'] : []),
    timeout: 120,
    priority: theme == 'regions' ? 3 : 0,
    is_parallel: theme != 'regions')  # waiting for a CPU adds to the 40 ms that its bound is meant for
endforeach

foreach name, parts : {
  'listed nodes': ['Stranger', 'Lists'],
  'listed nodes rollouts': ['Rollouts'],
}
  test(name,
    python,
    args: [files('test_listed_nodes.py'), parts],
    env: integration_env,
    depends: starling_exe,
    suite: ['integration'] + ('Rollouts' in parts ? ['long'] : []),
    timeout: 240,
    is_parallel: true)
endforeach

test('operator story',
  python,
  args: files('test_operator_story.py'),
  env: integration_env,
  depends: starling_exe,
  suite: ['integration', 'long'],
  timeout: 300,
  is_parallel: true)

# libfaketime cannot set the clock of a static binary.
starling_dynamic = executable('starling-dynamic', objects: starling_exe.extract_all_objects(recursive: false),
  dependencies: starling_deps)
foreach theme : ['usage', 'kept_bills', 'released_files', 'rolling_window']
  test(theme.replace('_', ' '),
    python,
    args: files('test_' + theme + '.py'),
    env: integration_env + {'STARLING_DYNAMIC': starling_dynamic.full_path()},
    depends: [starling_exe, starling_dynamic],
    suite: 'integration',
    timeout: 240,
    is_parallel: true)
endforeach
foreach part : ['Settings', 'Wires', 'Machines', 'Overload']
  test('breakages ' + part.to_lower(),
    python,
    args: [files('test_breakages.py'), part],
    env: integration_env + {'STARLING_DYNAMIC': starling_dynamic.full_path()},
    depends: [starling_exe, starling_dynamic],
    suite: ['integration', 'long'],
    timeout: 400,
    priority: part == 'Overload' ? 3 : 0,  # what runs alone goes first, where it waits for no long test to end
    is_parallel: part != 'Overload')  # a node that has to share its CPU is starved, not overloaded
endforeach

# Each of these keeps the machine busy for seconds. STARLING_BOUNDS=100 runs them at full size, which takes minutes.
foreach name, part : {
  'bounds callers': 'ManyCallers',
  'bounds callers with limits': 'CallersWithLimits',
  'bounds addresses': 'ForgedAddresses',
  'bounds kills': 'CrashOnly',
  'bounds rolling restart': 'RollingRestart',
  'bounds rules': 'ManyRules',
  'bounds overrides': 'ManyOverrides',
}
  test(name,
    python,
    args: [files('test_bounds.py'), part],
    env: integration_env,
    depends: starling_exe,
    suite: ['integration', 'long'],
    timeout: 240,
    is_parallel: true)
endforeach

foreach name, part : {
  'cluster': 'RollingRestart',
  'cluster ends': 'Ends',
}
  test(name,
    python,
    args: [files('test_cluster.py'), part],
    env: integration_env,
    depends: starling_exe,
    suite: ['integration', 'long'],
    timeout: 120,
    is_parallel: true)
endforeach

foreach part : ['Round', 'Stranger', 'Finds']
  test('chaos ' + part.to_lower(),
    python,
    args: [files('test_chaos.py'), part],
    env: integration_env,
    depends: [starling_exe, starling_load, chaos_programs],
    suite: ['integration', 'long'],
    timeout: 180,
    is_parallel: true)
endforeach

foreach name, part : {
  'shellcheck': 'Shellcheck',
  'help': 'Explains',
  'install-deps': 'InstallDeps',
  'toolchain': 'Toolchain',
  'large themes': 'LargeThemes',
  'bench': 'Bench',
  'release': 'Release',
  'unsigned char': 'UnsignedChar',
}
  test(name,
    python,
    args: [files('test_scripts.py'), part],
    env: integration_env,
    depends: [starling_exe, bench_programs],
    suite: ['scripts', 'long'],
    timeout: 240,
    is_parallel: true)
endforeach

foreach name, parts : {
  'bench figures': ['Figures', 'Core', 'Steps', 'Asking', 'Book', 'Refuses'],
  'bench steps': ['Runs'],
}
  test(name,
    python,
    args: [files('test_bench.py'), parts],
    env: integration_env,
    depends: [starling_exe, bench_programs],
    suite: ['scripts', 'long'],
    timeout: 240,
    is_parallel: true)
endforeach

test('count delay',
  python,
  args: files('test_count_delay.py'),
  env: integration_env,
  depends: [starling_exe, bench_programs],
  suite: ['scripts', 'long'],
  timeout: 120,
  is_parallel: true)

test('check',
  python,
  args: files('test_check.py'),
  env: integration_env,
  depends: starling_exe,
  suite: ['scripts', 'long'],
  timeout: 120,
  is_parallel: true)

foreach part : ['Refuses', 'Runs', 'Invented', 'Arithmetic']
  test('loadtest ' + part.to_lower(),
    python,
    args: [files('test_loadtest.py'), part],
    env: integration_env,
    depends: [starling_exe, starling_load],
    suite: ['scripts', 'long'],
    timeout: 120,
    is_parallel: true)
endforeach

# Not in parallel: the demo always uses the same addresses.
test('next steps',
  python,
  args: files('test_next_steps.py'),
  env: integration_env,
  depends: [starling_exe, starling_load],
  suite: ['scripts', 'long'],
  timeout: 240,
  priority: 3,
  is_parallel: false)

# Not in parallel: it runs an installation, and all installations of a build folder share one log.
test('install',
  python,
  args: files('test_install.py'),
  env: integration_env + {'STARLING_BUILD': meson.project_build_root()},
  depends: [starling_exe, starling_lib],
  suite: ['integration', 'long'],
  timeout: 240,
  priority: 3,
  is_parallel: false)
