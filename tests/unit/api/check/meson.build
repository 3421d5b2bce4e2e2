unit_sources = files(
  'accept_test.cpp',
  'allocation_test.cpp',
  'attribute_sources_test.cpp',
  'check_api_test.cpp',
  'client_address_test.cpp',
  'denial_body_test.cpp',
  'explanation_test.cpp',
  'gateway_api_test.cpp',
  'header_list_test.cpp',
  'original_request_test.cpp',
  'request_path_test.cpp',
  'rls_json_test.cpp',
)
