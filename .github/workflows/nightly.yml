# The checks that take too long for every commit. Random runs take their seeds from the time, and print them.
name: Nightly

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:
    inputs:
      duration:
        description: The duration of the long run, up to 5h
        default: 2h

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  long-run:
    runs-on: ubuntu-24.04
    timeout-minutes: 350
    strategy:
      fail-fast: false
      matrix:
        flags: ['', '--drivers']
    env:
      DURATION: ${{ inputs.duration || '2h' }}
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 24
          cache: npm
      - uses: actions/setup-go@v6
        with:
          go-version: stable
          cache-dependency-path: test/long-run/porcupine/go.sum
      - run: sudo apt-get update -qq && sudo apt-get install -y -qq iproute2 libfaketime
      - run: npm ci --no-audit --no-fund
      # Ubuntu lets only root set up the namespaces.
      - run: sudo env "PATH=$PATH" npm run long-run -- --duration "$DURATION" --out build/long-run ${{ matrix.flags }}
      - name: Porcupine catches a broken node
        if: ${{ !cancelled() }}
        run: |
          sudo env "PATH=$PATH" npm run long-run -- --duration 2m --broken --out build/broken && exit 1
          grep '^FAILED: "Porcupine.* is not linearizable' build/broken/summary.txt
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: long-run${{ matrix.flags }}
          path: |
            build/long-run
            build/broken

  simulator:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        script: [sim, 'sim:cluster', 'sim:sidecar']
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 24
          cache: npm
      - run: npm ci --no-audit --no-fund
      - run: npm run ${{ matrix.script }} -- --seconds 1800

  volume-core:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 24
          cache: npm
      - run: npm ci --no-audit --no-fund
      - run: |
          from=$(date +%s)
          export VOLUME_SEEDS="$from-$((from + 199))"
          echo "VOLUME_SEEDS=$VOLUME_SEEDS"
          node sim/volume/core.test.ts

  deliberate-bugs:
    runs-on: ubuntu-24.04
    timeout-minutes: 350
    strategy:
      fail-fast: false
      matrix:
        command: ['sim -- --mutations', 'sim:cluster -- --bugs']
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 24
          cache: npm
      - run: npm ci --no-audit --no-fund
      - run: npm run ${{ matrix.command }}

  all-turns:
    runs-on: ubuntu-24.04
    timeout-minutes: 150
    container:
      image: node:24-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run --all

  services:
    runs-on: ubuntu-24.04
    timeout-minutes: 350
    # The tests need Debian's packages, and root for namespaces and mounts.
    container:
      image: node:24-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          # The tests build earlier releases from their commits.
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: .ci/services
