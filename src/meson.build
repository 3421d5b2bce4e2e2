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

# Meson precompiles a header once for each target, which costs more than it saves. So an empty library has the only copy, and g++ finds
# it through the include path. A target that takes one of these dependencies must be fully optimised, or the copy does not fit.
# Without unity there is none, because it would hide missing includes.
precompiled = {'base': [], 'engine': []}
if cpp.get_id() == 'gcc' and get_option('b_pch') and (get_option('unity') != 'off' or meson.is_subproject())
  header_deps = []
  foreach library : [fmt_dep, absl_hash_map_dep, threads_dep]
    header_deps += library.partial_dependency(compile_args: true, includes: true)
  endforeach
  foreach name, folder : {'base': 'base/precompiled', 'engine': 'cluster/engine/precompiled'}
    header = name + '_headers.hpp'
    holder = static_library(name + '_headers', configure_file(output: name + '_empty.cpp', configuration: {}), cpp_pch: folder / header,
      include_directories: [include_dir, src_dir], dependencies: header_deps, pic: true, override_options: whole_folder)
    # The stamp makes Ninja compile the targets after the header, and again when a file in it changes.
    stamp = custom_target(output: name + '_stamp.hpp', depends: holder, command: ['touch', '@OUTPUT@'])
    precompiled += {name: declare_dependency(sources: stamp, include_directories: folder, dependencies: header_deps,
      compile_args: ['-fPIC', '-iquote', holder.full_path() + '.p', '-include', header, '-include', name + '_stamp.hpp'])}
  endforeach
endif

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
