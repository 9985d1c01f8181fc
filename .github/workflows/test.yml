name: Test

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest, windows-latest]
        python: ["3.11", "3.12", "3.13", "3.14"]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0  # The compatibility tests use earlier releases.
      - uses: actions/setup-python@v6
        with:
          python-version: ${{ matrix.python }}
          cache: pip
          cache-dependency-path: constraints.txt
      - run: python -m pip install -U pip
      - run: python -m pip install -e . --group test -c constraints.txt
      - run: raftsim run all -seed=1
      - if: runner.os != 'Windows'
        run: pytest -n 3 --dist loadgroup
      - if: runner.os == 'Windows'  # The shared fixtures start live servers, which require Unix.
        run: python -X utf8 -m pytest --confcutdir=tests/raft tests/raft

  static:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with:
          python-version: "3.11"
      - run: python -m pip install -U pip
      - run: python -m pip install -e . --group dev --group docs -c constraints.txt
      - run: ruff check
      - run: ruff format --check
      - run: mypy
      - run: lint-imports
      - run: mkdocs build
