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
    uses: ./.github/workflows/ci.yml
    with: {flags: --all-themes}

  publish:
    needs: test
    runs-on: ubuntu-24.04
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/checkout@v7
        with: {persist-credentials: false}
      - run: sudo apt-get update && sudo apt-get install --yes debootstrap debian-archive-keyring
      - uses: mamba-org/setup-micromamba@v3  # it fetches GCC and Python
      - run: sudo --preserve-env=MAMBA_EXE scripts/release build/release --tag "$GITHUB_REF_NAME" --image "ghcr.io/${GITHUB_REPOSITORY,,}"
      - name: Publish the image and the files
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          version=${GITHUB_REF_NAME#v}
          skopeo login --username "$GITHUB_ACTOR" --password-stdin ghcr.io <<<"$GH_TOKEN"
          skopeo copy --all "oci-archive:build/release/starling-$version-oci.tar" "docker://ghcr.io/${GITHUB_REPOSITORY,,}:$version"
          gh release create "$GITHUB_REF_NAME" --verify-tag --generate-notes build/release/*
