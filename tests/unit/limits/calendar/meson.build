unit_sources = files('calendar_test.cpp')
