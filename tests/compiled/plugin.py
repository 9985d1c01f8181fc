"""Runs tests on the compiled form: pytest -p tests.compiled.plugin tests/raft tests/server tests/check tests/sim

`raftsim compile` has to build it first. Tests that need the sources are left out; see `LEFT_OUT`.
"""

from __future__ import annotations

import pytest

from raftsim.cli.compiled_form import builds_folder
from raftsim.compiled.import_hook import use_compiled

# The beginnings of the names of tests, by the reason
LEFT_OUT = {
    "they extend a compiled class, which Python code cannot": (
        *(f"tests/server/storage/test_{name}.py" for name in ("log_recovery", "snapshots", "wal", "wal_crashes")),
        "tests/sim/test_host.py::test_a_follower_that_restores_a_large_state",
        "tests/sim/test_host.py::test_a_restore_in_one_slice",
    ),
    "they replace a constant, which machine code does not look up": (
        "tests/server/test_operator_restore.py",
        "tests/server/test_operator_restore_cluster.py",
        "tests/machine/test_acl_machine.py::test_token_and_policy_limits",
        "tests/machine/test_variable_table.py",
    ),
    "it copies objects, which compiled classes do not allow": (
        "tests/sim/test_disk_faults.py::test_a_server_on_an_older_copy_of_its_disk_is_stopped_by_the_leader[bytes]",
    ),
    "it looks for a generator of Python": ("tests/server/test_snapshot_restore.py::test_a_server_that_stops",),
    "they replace a function or a method": (
        "tests/sim/test_world_stale_data.py::test_an_id_made_from_addresses",
        "tests/sim/test_host_ended_peers.py",
        "tests/sim/test_world.py::test_an_exception_in_a_server",
    ),
}

if not use_compiled(builds_folder()):
    raise pytest.UsageError("the compiled form of these sources is missing: run 'raftsim compile'")


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    names = tuple(name for some in LEFT_OUT.values() for name in some)
    left_out = [item for item in items if item.nodeid.startswith(names)] if names else []
    config.hook.pytest_deselected(items=left_out)
    items[:] = [item for item in items if item not in left_out]
