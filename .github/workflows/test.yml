name: test
on:
  push:
    branches: ['**']
  pull_request:
permissions:
  contents: read
concurrency:
  group: test-${{ github.ref }}
  cancel-in-progress: true

jobs:
  # All tests, warnings as errors, and the linters.
  all:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    container:
      image: debian:bookworm
      options: --privileged --init  # tests make namespaces, and wait for orphans to end
    steps:
      - run: apt-get update && apt-get install --yes --no-install-recommends ca-certificates git bzip2
      - uses: actions/checkout@v5
        with: {fetch-depth: 0, persist-credentials: false}  # the linter compares with an old commit
      # Without these, tests would be skipped, which fails the run.
      - uses: mamba-org/setup-micromamba@v2
        with: {environment-name: tools, create-args: go=1.27 nodejs=26 python=3.15 kubernetes-client}
      - run: git config --global --add safe.directory "$PWD" && PATH="$MAMBA_ROOT_PREFIX/envs/tools/bin:$PATH:${MAMBA_EXE%/*}" .ci/run

  asan:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container:
      image: debian:bookworm
      options: --privileged --init  # for LeakSanitizer's ptrace
    steps:
      - run: apt-get update && apt-get install --yes --no-install-recommends ca-certificates clang-22 libclang-rt-22-dev llvm-22
      - uses: actions/checkout@v5
        with: {persist-credentials: false}
      - run: scripts/install-deps --for build,test
      - run: scripts/check asan-unit

  # README's two commands, as an ordinary user on fresh systems.
  readme:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        image: ['debian:12', 'debian:13', 'ubuntu:24.04']
    container:
      image: ${{ matrix.image }}
      options: --init  # tests wait for orphans to end
    steps:
      - run: apt-get update && apt-get install --yes --no-install-recommends ca-certificates sudo
      - uses: actions/checkout@v5
        with: {persist-credentials: false}
      - name: Make a user
        run: |
          useradd --create-home newcomer
          echo 'newcomer ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/newcomer
          chown -R newcomer: .
      - run: sudo --user newcomer scripts/demo
      - run: sudo --user newcomer scripts/test
