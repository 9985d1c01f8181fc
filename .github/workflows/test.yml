name: Test

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 3 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  systems:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest, windows-latest]
        python: ["3.15"]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with:
          python-version: ${{ matrix.python }}
      - if: runner.os == 'Windows'
        run: |
          python -m pip install -c constraints.txt nox uv
          nox -s portable
      - if: runner.os != 'Windows'
        env:
          RAFTSIM_PREREQUISITES: required
          RAFTSIM_TEST_DEPTH: ci
        run: |
          python -m pip install -e . --group test -c constraints.txt
          python -m tests.isolation pytest --suite=all

  # Changes get nox's default sessions. Nightly and manual runs get every session of the release check.
  list-sessions:
    runs-on: ubuntu-latest
    outputs:
      sessions: ${{ steps.list.outputs.sessions }}
    steps:
      - uses: actions/checkout@v5
      - id: list
        shell: bash
        env:
          FULL: ${{ github.event_name == 'schedule' || github.event_name == 'workflow_dispatch' }}
        run: |
          if [ "$FULL" = true ]; then set -- -t release; fi
          sessions=$(.ci/run --list --json "$@" | jq -c 'map(.session)')
          echo "sessions=$sessions" >> "$GITHUB_OUTPUT"

  session:
    needs: list-sessions
    strategy:
      fail-fast: false
      matrix:
        session: ${{ fromJSON(needs.list-sessions.outputs.sessions) }}
    runs-on: ubuntu-latest
    container:
      image: python:3.15-bookworm  # Chromium and etcd come from Debian.
      # Tests create namespaces, listen on ::1, and need an init process to reap killed servers.
      options: --init --privileged --sysctl net.ipv6.conf.all.disable_ipv6=0
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0  # The upgrade tests run earlier releases.
      - run: git config --system --add safe.directory '*'
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - if: matrix.session == 'go'
        uses: actions/setup-go@v5
        with:
          go-version: "1.27"
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - if: (matrix.session == 'thorough' || matrix.session == 'search')
        uses: actions/cache/restore@v4
        with:
          path: |
            .hypothesis/examples
            build/search
          key: failures-${{ matrix.session }}-${{ github.run_id }}
          restore-keys: failures-${{ matrix.session }}-
      - run: .ci/run -s "$SESSION"
        env:
          SESSION: ${{ matrix.session }}
      # Both sessions retry a saved failure on every run until it's fixed.
      - if: failure() && (matrix.session == 'thorough' || matrix.session == 'search')
        uses: actions/cache/save@v4
        with:
          path: |
            .hypothesis/examples
            build/search
          key: failures-${{ matrix.session }}-${{ github.run_id }}
