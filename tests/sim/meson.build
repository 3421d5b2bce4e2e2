# Optimised, because the simulator's run time matters more than its compile time.
sim_tests_options = ['optimization=2']

test('sim',
  executable('sim_tests',
    'chaos_test.cpp',
    'config_skew_test.cpp',
    'convergence_test.cpp',
    'experiment_test.cpp',
    'hostile_test.cpp',
    'isolation_test.cpp',
    'late_test.cpp',
    'lifecycle_test.cpp',
    'liveness_test.cpp',
    'over_admission_test.cpp',
    'overrides_test.cpp',
    'refunds_test.cpp',
    'regions_test.cpp',
    'reports_test.cpp',
    'restarts_test.cpp',
    'sliding_window_test.cpp',
    'strict_seeds_test.cpp',
    dependencies: [sim_dep, fmt_dep], link_whole: doctest_main, override_options: sim_tests_options),
  suite: 'sim', timeout: 300)
