name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  nightly:
    strategy:
      fail-fast: false
      matrix:
        step: [scenarios, deploys, overlap, serverless, monitoring, docker, soak, seeds, fuzz, platforms, qemu, wine, macos, matrix, java, nextjs, providers, newest-go, updates] # the list in .ci/nightly
    runs-on: ubuntu-latest
    timeout-minutes: 180
    # The steps install Debian packages, and create network namespaces as root.
    container:
      image: golang:1.26-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the upgrade scenarios need earlier releases
          persist-credentials: false
      - name: Let root use the runner's checkout
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/nightly ${{ matrix.step }}
      - name: Keep the nodes' logs and the fuzzer's failing inputs
        if: failure()
        run: |
          git ls-files --others --exclude-standard >/tmp/files
          find /tmp -maxdepth 1 -name 'ringlimit-chaos-*' >>/tmp/files
          tar -czf /tmp/failures.tar.gz -T /tmp/files
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: failures-${{ matrix.step }}
          path: /tmp/failures.tar.gz
