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
