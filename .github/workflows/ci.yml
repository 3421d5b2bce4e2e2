# Runs .ci/run for the other workflows: all tests, warnings as errors, and the linters.
name: ci
on:
  workflow_call:
    inputs:
      flags: {type: string, default: ''}
permissions:
  contents: read

jobs:
  run:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    container:
      image: debian:bookworm  # the system that builds the release
      options: --privileged --init  # tests make namespaces, and wait for orphans to end
    steps:
      - run: apt-get update && apt-get install --yes --no-install-recommends ca-certificates git bzip2
      - uses: actions/checkout@v7
        with: {fetch-depth: 0, persist-credentials: false}  # the run compares with an old commit
      # Without these, tests would be skipped, which fails the run. scripts/install-deps fetches GCC and Python.
      - uses: mamba-org/setup-micromamba@v3
        with: {environment-name: tools, create-args: go=1.27 nodejs=26 kubernetes-client}
      - run: git config --global --add safe.directory "$PWD"
      - run: PATH="$MAMBA_ROOT_PREFIX/envs/tools/bin:$PATH" .ci/run ${{ inputs.flags }}
