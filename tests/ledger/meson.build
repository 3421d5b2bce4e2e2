ledger_engines = executable('ledger-engines', 'engines_main.cpp', 'virtual_cluster.cpp',
  dependencies: [engine_dep, rules_file_dep, fmt_dep])

test('ledger',
  python,
  args: [files('run.py'), '--engines', ledger_engines, '--seeds', '1:150'],
  env: integration_env,
  suite: 'sim',
  timeout: 300)

# Two nodes restart from copied directories while only the third has a short window.
test('ledger seed 826', python, args: [files('run.py'), '--engines', ledger_engines, '--seeds', '826'],
  env: integration_env, suite: 'sim')

test('ledger nodes',
  python,
  args: files('test_nodes.py'),
  env: integration_env,
  depends: starling_exe,
  suite: 'integration',
  timeout: 240)
