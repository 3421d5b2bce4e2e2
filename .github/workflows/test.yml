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
  all:
    uses: ./.github/workflows/ci.yml

  asan:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container:
      image: debian:bookworm
      options: --privileged --init  # for LeakSanitizer's ptrace
    steps:
      - run: apt-get update && apt-get install --yes --no-install-recommends ca-certificates bzip2 clang-22 libclang-rt-22-dev llvm-22
      - uses: actions/checkout@v7
        with: {persist-credentials: false}
      - uses: mamba-org/setup-micromamba@v3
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
      - run: apt-get update && apt-get install --yes --no-install-recommends ca-certificates bzip2 sudo
      - uses: actions/checkout@v7
        with: {persist-credentials: false}
      - uses: mamba-org/setup-micromamba@v3
        with: {micromamba-binary-path: /usr/local/bin/micromamba}
      - name: Make a user
        run: |
          useradd --create-home newcomer
          echo 'newcomer ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/newcomer
          chown -R newcomer: .
      - run: sudo --user newcomer scripts/demo
      - run: sudo --user newcomer scripts/test
