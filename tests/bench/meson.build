# Programs that scripts/bench runs.
bench_programs = [
  executable('bare_http', 'bare_http.cpp', dependencies: [uv_dep, llhttp_dep]),
  executable('bare_grpc', 'bare_grpc.cpp', dependencies: [uv_dep, nghttp2_dep]),
  executable('count_delay', 'count_delay.cpp'),
  starling_load,
]

# What the core costs, by google-benchmark: `ninja -C build-release tests/bench/core_bench`.
benchmark_dep = dependency('benchmark', required: false)
by_hand = []
if benchmark_dep.found()
  by_hand += executable('core_bench',
    'core_decide.cpp',
    'core_main.cpp',
    'core_memory.cpp',
    'core_networks.cpp',
    'core_rules.cpp',
    'core_world.cpp',
    dependencies: [engine_dep, rules_file_dep, check_dep, wire_dep, benchmark_dep, precompiled['engine']],
    override_options: whole_folder,
    build_by_default: false)
endif
# An alias needs a target also where google-benchmark is missing.
alias_target('microbenchmarks', bench_programs + by_hand)
