# A folder is a static library, or its `..._sources` are a part of the next one. src/README.md says which may use which.
#
# All files of a library are compiled as one: most of the time goes into headers, which are then read once. So names at
# file scope are unique within a library. -Dunity=off compiles each file alone; the linter does, which finds missing includes.
whole_folder = ['unity_size=10000']
if meson.is_subproject()
  whole_folder += ['unity=on', 'werror=false']  # our default of the first does not reach that far, the parent's second does
endif

# Code whose speed does not matter compiles in about half the time. The linker keeps the first copy of each inline function, so these
# libraries go last.
lightly_optimised = whole_folder + (get_option('optimization') == '2' ? ['optimization=g'] : [])

# What a program can embed, and then the rest of the binary.
groups = [
  ['', ['base']],
  ['limits', ['counter', 'calendar', 'rules', 'usage', 'limiter', 'yaml', 'rules_file']],
  ['cluster', ['wire', 'membership', 'gossip', 'overrides', 'callers', 'top', 'strict', 'engine']],
  ['host', ['io', 'log', 'discovery', 'config', 'health', 'node', 'embed']],
]
if has_binary
  groups += [
    ['limits', ['import']],
    ['cluster', ['sim']],
    ['api', ['frontend', 'http', 'grpc', 'check', 'spoe', 'admin', 'metrics', 'xds']],
    ['', ['cli', 'app', 'install']],
  ]
endif
foreach group : groups
  foreach folder : group[1]
    subdir(group[0] / folder)
  endforeach
endforeach
