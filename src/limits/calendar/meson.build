zone_data = custom_target('zone_data',
  output: 'zone_data.cpp',
  command: [build_python, files('embed_zones.py'), '@OUTPUT@'])

calendar_lib = static_library('starling_calendar', 'calendar.cpp', 'time_zones.cpp', zone_data,
  dependencies: [base_dep, absl_time_dep, precompiled['base']], override_options: whole_folder)
calendar_dep = declare_dependency(link_with: calendar_lib, dependencies: [base_dep])
