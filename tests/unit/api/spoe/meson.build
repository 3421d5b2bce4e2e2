unit_sources += files('frame_test.cpp', 'server_test.cpp', 'session_test.cpp')
