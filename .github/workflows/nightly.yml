# The checks that take too long for every commit. Each takes its seeds from the time, and prints them.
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
      - run: sudo env "PATH=$PATH" npm run long-run -- --duration "$DURATION" --out build/long-run
      - name: Porcupine catches a broken node
        if: ${{ !cancelled() }}
        run: |
          sudo env "PATH=$PATH" npm run long-run -- --duration 2m --broken --out build/broken && exit 1
          grep '^FAILED: "Porcupine.* is not linearizable' build/broken/summary.txt
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: long-run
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

  long-tests:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          # The tests build earlier releases from their commits.
          fetch-depth: 0
      - uses: actions/setup-node@v5
        with:
          node-version: 24
          cache: npm
      - run: sudo apt-get update -qq && sudo apt-get install -y -qq iproute2 iptables libfaketime etcd-server nats-server tmux sqlite3
      - run: npm ci --no-audit --no-fund
      - run: npm ci --prefix test/compat --ignore-scripts --no-audit --no-fund
      - run: npm run test:long
