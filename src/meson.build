# One static library per folder; a folder's dependencies are the arrows of src/README.md and nothing else.
#
# All files of a folder are compiled as one: most of the time goes into headers, which are then read once. So names at
# file scope are unique within a folder. -Dunity=off compiles each file alone; the linter does, which finds missing includes.
whole_folder = ['unity_size=10000']
if meson.is_subproject()
  whole_folder += ['unity=on', 'werror=false']  # the default of the first does not reach that far, that of the second does
endif

# What a program can embed.
subdir('base')
subdir('counter')
subdir('calendar')
subdir('yaml')
subdir('limiter')
subdir('wire')
subdir('membership')
subdir('gossip')
subdir('overrides')
subdir('engine')
subdir('frontend')
subdir('io')
subdir('log')
subdir('node')
subdir('embed')

# The binary.
if has_binary
  subdir('sim')
  subdir('http')
  subdir('grpc')
  subdir('check')
  subdir('spoe')
  subdir('admin')
  subdir('metrics')
  subdir('import')
  subdir('xds')
  subdir('cli')
  subdir('app')
  subdir('install')
endif
