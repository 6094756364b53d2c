# This workflow passes actionlint, but has not yet run on GitHub. Ottla's tests have never run on real macOS or Windows, so a
# failure there is reported without failing the workflow. Remove `continue-on-error` once those jobs pass.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: '17 2 * * *'

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

defaults:
  run:
    shell: bash

jobs:
  # All checks. The script installs its tools as root on Debian, and some tests mount disks and make namespaces.
  full:
    if: github.event_name != 'schedule'
    runs-on: ubuntu-latest
    container:
      image: gcc:16
      options: --init --privileged --sysctl net.ipv6.conf.all.disable_ipv6=0
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - uses: actions/setup-go@v5
        with:
          go-version: '1.27'
          cache: false
      - uses: actions/setup-java@v4
        with:
          distribution: temurin
          java-version: 25
      # Python comes from conda-forge, and .ci/tools takes Gradle, Postgres and Redis from there.
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - name: Install Python and Maven
        run: |
          micromamba create --yes --quiet --channel conda-forge --prefix /opt/python python=3.15
          curl -fsSL https://repo.maven.apache.org/maven2/org/apache/maven/apache-maven/3.10.3/apache-maven-3.10.3-bin.tar.gz | tar -xzC /opt
          printf '%s\n' /opt/python/bin /opt/apache-maven-3.10.3/bin >>"$GITHUB_PATH"
      - run: git config --global --add safe.directory "$PWD" && .ci/run

  # The two commands of the README, on each system.
  readme:
    if: github.event_name != 'schedule'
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
          node-version: 26
          cache: npm
      - run: npm ci
      - run: node examples/round-trip.mjs
      - run: npm test
        env:
          SERIES: whole
        if: ${{ !cancelled() }}

  # All simulators with fresh seeds. The output has the command that replays each failed seed.
  nightly:
    if: github.event_name == 'schedule'
    runs-on: ubuntu-latest
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 26
          cache: npm
      - run: npm ci
      - run: npm run sim -- all --minutes 60
      - uses: actions/upload-artifact@v4
        if: ${{ !cancelled() }}
        with:
          name: search
          path: test/system/prove/search.jsonl
