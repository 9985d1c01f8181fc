"""A pytest plugin that decides which files plain `pytest` runs. `nox` runs the others.

Each path is a directory or a file under tests/. A marker such as `integration` still excludes a test in these files.
"""

import re
from collections import defaultdict
from pathlib import Path
from zlib import crc32

import pytest

TESTS = Path(__file__).parent

# `pytest --suite=core`, for use while you edit raft/ or server/
CORE = ("raft", "server", "agent_sim/test_removals.py", "http/endpoints/test_operator_raft.py")

# Plain `pytest`, which has to finish in about three minutes on two cores
QUICK = (
    *CORE,
    # The state machine, the wire format, and the API
    "machine", "replicated/test_simulation.py", "network/wire", "http",
    # Whole clusters with faults, which catch the protocol bugs that a single rule's test misses
    "sim", "agent_sim", "bugs", "bughunt/agent_swarm/test_promises.py", "testing/test_membership_property.py",
    # A failover on live servers, recovery, and the formats of earlier releases
    "acceptance/test_failover.py",
    "agent/test_peers_json.py", "compatibility/test_messages.py", "compatibility/test_stored_since_0_5.py",
    # The bundled scenarios, the README's examples, and one smoke test for each tool
    "scenario/test_bundled.py", "scenario/test_outcomes.py", "docs/test_pages.py", "test_tools.py",
)  # fmt: skip
# Slow files in those directories that don't test the protocol, the server, or the API's routes
NOT_QUICK = (
    "agent_sim/test_determinism.py", "agent_sim/test_network.py", "agent_sim/test_process.py",
    "agent_sim/test_world.py", "sim/test_clients.py", "sim/test_network.py", "sim/test_reference_machine.py",
    "machine/test_record_reader.py", "http/filters", "http/acl/test_bounded_work.py", "http/acl/test_nomad.py",
    "http/test_client_connection.py", "http/test_http_server.py",
)  # fmt: skip

_SUITES = {"core": {TESTS / path for path in CORE}, "quick": {TESTS / path for path in QUICK}}
_EXCEPTIONS = {TESTS / path for path in NOT_QUICK}


def pytest_addoption(parser):
    parser.addoption(
        "--suite",
        choices=("core", "quick", "rest", "all"),
        help="the tests to run: core is part of quick, and rest is whatever plain pytest omits "
        "(default: quick, or all if you select tests with a path, -k, -m, or --last-failed)",
    )


def _default_marker_expression(config):
    options = config.getini("addopts")
    return options[options.index("-m") + 1]


def _selected_suite(config):
    option = config.option
    has_paths = config.args_source == pytest.Config.ArgsSource.ARGS
    has_filter = option.keyword or option.markexpr != _default_marker_expression(config) or config.getoption("lf", None)
    return option.suite or ("all" if has_paths or has_filter else "quick")


def _belongs_to(suite, file):
    return file not in _EXCEPTIONS and not _SUITES[suite].isdisjoint((file, *file.parents))


def pytest_ignore_collect(collection_path, config):
    # A marker would be simpler, but every worker would still have to import the files that it deselects.
    suite = _selected_suite(config)
    if suite in _SUITES and collection_path.is_file() and not _belongs_to(suite, collection_path):
        return True
    return None


@pytest.hookimpl(wrapper=True)
def pytest_collection_modifyitems(config, items):
    _mark_unsampled_rows(items)  # This has to precede the selection by marker.
    if _selected_suite(config) == "rest":
        _deselect_quick_tests(config, items)
    return (yield)


def _mark_unsampled_rows(items):
    tests = defaultdict(list)
    for item in items:
        if (marker := item.get_closest_marker("sampled")) and marker.args and not item.get_closest_marker("soak"):
            tests[item.path, item.originalname, *marker.args].append(item)
    for (_, _, one_in), rows in tests.items():
        # In their own order, every nth row could have the same value of one parameter.
        for position, row in enumerate(sorted(rows, key=lambda row: crc32(row.name.encode()))):
            if position % one_in:
                row.add_marker("soak")


def _deselect_quick_tests(config, items):
    excluded_markers = set(re.findall(r"\w+", _default_marker_expression(config)))
    quick, rest = [], []
    for item in items:
        is_excluded = any(marker.name in excluded_markers for marker in item.iter_markers())
        (quick if _belongs_to("quick", item.path) and not is_excluded else rest).append(item)
    config.hook.pytest_deselected(items=quick)
    items[:] = rest


def pytest_terminal_summary(terminalreporter, config):
    if (suite := _selected_suite(config)) in _SUITES:
        terminalreporter.write_line(f"This was the {suite} suite. CONTRIBUTING.md explains how to run the other tests.")
