# README's two commands, as an ordinary user on fresh systems.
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
