# A tag vVERSION makes a release. The work is in .ci/run and scripts/release, which also run without GitHub.
name: release
on:
  push:
    tags: ['v[0-9]*']
permissions:
  contents: read

jobs:
  # A job of its own, because the tests install programs of others, which must not get the right to publish.
  test:
    runs-on: ubuntu-24.04
    container:
      image: debian:bookworm  # the system that builds the release
      options: --privileged --init  # tests make namespaces, and wait for orphans to end
    steps:
      - run: apt-get update && apt-get install --yes --no-install-recommends ca-certificates git bzip2
      - uses: actions/checkout@v5
        with: {fetch-depth: 0, persist-credentials: false}  # the linter compares with an old commit
      # Without these, tests would be skipped, which fails the run.
      - uses: mamba-org/setup-micromamba@v2
        with: {environment-name: tools, create-args: go=1.27 nodejs=26 python=3.15 kubernetes-client}
      - run: git config --global --add safe.directory "$PWD" && PATH="$MAMBA_ROOT_PREFIX/envs/tools/bin:$PATH:${MAMBA_EXE%/*}" .ci/run

  publish:
    needs: test
    runs-on: ubuntu-24.04
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/checkout@v5
        with: {persist-credentials: false}
      - run: sudo apt-get update && sudo apt-get install --yes debootstrap debian-archive-keyring
      - run: sudo scripts/release build/release --tag "$GITHUB_REF_NAME" --image "ghcr.io/${GITHUB_REPOSITORY,,}"
      - name: Publish the image and the files
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          version=${GITHUB_REF_NAME#v}
          skopeo login --username "$GITHUB_ACTOR" --password-stdin ghcr.io <<<"$GH_TOKEN"
          skopeo copy --all "oci-archive:build/release/starling-$version-oci.tar" "docker://ghcr.io/${GITHUB_REPOSITORY,,}:$version"
          gh release create "$GITHUB_REF_NAME" --verify-tag --generate-notes build/release/*
