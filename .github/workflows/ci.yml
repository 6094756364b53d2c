# This workflow passes actionlint, but has not yet run on GitHub. Ottla's tests have never run on real macOS or Windows, so a
# failure there is reported without failing the workflow. Remove `continue-on-error` once those jobs pass.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

defaults:
  run:
    shell: bash

jobs:
  # All checks. The script installs its tools as root on Debian, and some tests mount disks and make namespaces.
  full:
    runs-on: ubuntu-latest
    container:
      image: node:20-bookworm
      options: --init --privileged --sysctl net.ipv6.conf.all.disable_ipv6=0
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version-file: examples/chaos/go/go.mod
      - uses: gradle/actions/setup-gradle@v4
        with:
          gradle-version: 9.3.1
      - run: git config --global --add safe.directory "$PWD" && .ci/run

  # The two commands of the README, on each system.
  readme:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    continue-on-error: ${{ matrix.os != 'ubuntu-latest' }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 24
          cache: npm
      - run: npm ci
      - run: node examples/round-trip.mjs
      - run: npm test
        env:
          SERIES: whole
        if: ${{ !cancelled() }}
