# Runs all stages of `npm run release`, divided among machines. Only `version` and the image are left
# to Release, and the other tests to CI.
# These machines have cgroup v2, so the run names the parts that need v1 as unavailable.
name: Parts of a release

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  parts:
    runs-on: ubuntu-24.04
    timeout-minutes: 350
    continue-on-error: ${{ matrix.name == 'report' }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - { name: first, parts: first --skip packages/image }
          - { name: second, parts: second --skip version }
          - { name: seeds, parts: seeds }
          - { name: power, parts: power survivors }
          - { name: repeated, parts: repeated --skip repeated/services }
          - { name: repeated-services, parts: repeated/services }
          - { name: long-run, parts: long-run }
          - { name: ageing, parts: ageing }
          - { name: report, parts: report }
    # The tests need Debian's packages, and root for namespaces and mounts.
    container:
      image: node:26-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          # The tests build earlier releases from their commits.
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-go@v6
        with:
          go-version: stable
          cache-dependency-path: test/long-run/porcupine/go.sum
      - uses: mamba-org/setup-micromamba@v2
        if: matrix.name == 'first' || matrix.name == 'second' || matrix.name == 'repeated-services'
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      # With the committed results, the parts would not run, and would leave no files to publish.
      - run: truncate -s 0 scripts/release/results.jsonl
      - run: npm run release -- ${{ matrix.parts }}
        env:
          REPOSITORY: ${{ github.server_url }}/${{ github.repository }}
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: results-${{ matrix.name }}
          path: |
            scripts/release/results.jsonl
            build/release
            build/long-run
            build/ageing
      - uses: actions/upload-artifact@v7
        if: matrix.name == 'first'
        with:
          name: files-packages
          path: |
            build/npm/quorlite*
            build/packages/quorlite*
            build/oci/quorlite*
