# All tests run in one virtual environment, which scripts/install-deps and scripts/interop fill with libraries.
venv = meson.project_build_root() / 'venv'
if not fs.exists(venv / 'bin/python3')
  run_command(build_python, '-m', 'venv', '--clear', '--without-pip', venv, check: true)
endif
python = find_program(venv / 'bin/python3')

subdir('purity')
subdir('unit')
subdir('sim')
subdir('load')
subdir('chaos')
subdir('bench')
subdir('integration')
subdir('ledger')
subdir('interop')
subdir('package')
subdir('monitoring')
subdir('fuzz')

# What scripts/test builds when it leaves out the suite `long`.
if not get_option('fuzz')
  alias_target('short-tests', starling_exe, starling_dynamic, starling_load, starling_chaos, slots_tests, forecast_tests,
    unit_programs, load_tests)
  alias_target('unit-tests', unit_programs, load_tests)  # for scripts/check asan-unit
endif
