# The run for a push leaves out the large themes whose files have not changed. This one finds what other changes have done to them.
name: nightly
on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:
permissions:
  contents: read

jobs:
  all-themes:
    uses: ./.github/workflows/ci.yml
    with: {flags: --all-themes}
