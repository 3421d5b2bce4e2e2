unit_sources = files('label_text_test.cpp', 'page_test.cpp', 'process_usage_test.cpp')
