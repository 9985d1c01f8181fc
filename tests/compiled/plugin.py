"""A pytest plugin that runs tests on the compiled build, for `nox -s compiled`."""

import pytest

from raftsim.cli.compiled_form import builds_directory
from raftsim.compiled.import_hook import use_compiled

pytest_plugins = ["tests.compiled.existing_builds"]

# Prefixes of the tests that need pure Python, grouped by reason
PURE_PYTHON_ONLY = {
    "they extend a compiled class, which Python code cannot": (
        *(f"tests/server/storage/test_{name}.py" for name in ("log_recovery", "snapshots", "wal", "wal_crashes")),
        *(f"tests/server/storage/test_{name}.py" for name in ("durable_end", "injected_bugs", "segment")),
        *(f"tests/server/storage/test_{name}.py" for name in ("commit_marker", "snapshot_file", "snapshots_crashes")),
        "tests/check/test_whole.py::test_both_checkers_accept_correct_runs",
        "tests/machine/test_sessions.py::test_injected_bug_is_detected",
        "tests/sim/test_chaos.py",
        "tests/sim/test_clients.py::test_histories_under_faults_pass_all_checks",
        "tests/sim/test_clients.py::test_fault_runs_cover_all_outcomes_and_operations",
        "tests/sim/test_clients.py::test_duplicate_application_is_detected",
        "tests/sim/test_clients.py::test_stale_reads_are_detected",
        "tests/sim/test_host.py::test_follower_responds_to_heartbeats_during_large_restore",
        "tests/sim/test_host.py::test_blocking_restore_causes_quorum_loss",
    ),
    "they replace a constant, which machine code does not look up": (
        "tests/server/test_operator_restore.py",
        "tests/server/test_operator_restore_cluster.py",
        "tests/machine/test_acl_machine.py::test_token_and_policy_limits",
        "tests/machine/test_variable_table.py",
    ),
    "they copy objects, which compiled classes do not allow": (
        "tests/raft/test_raft.py::test_cluster_works_with_decoded_messages_and_large_terms",
        "tests/sim/test_disk_faults.py::test_a_server_on_an_older_copy_of_its_disk_is_stopped_by_the_leader[bytes]",
    ),
    "it looks for a Python generator": ("tests/server/test_snapshot_restore.py::test_stop_closes_snapshot_file",),
    "they replace a function or a method": (
        "tests/sim/test_world_stale_data.py::test_legacy_cluster_id_lets_stale_server_return_old_values",
        "tests/sim/test_crash_points.py::test_injected_bug_is_detected",
        "tests/sim/test_host_ended_peers.py",
        "tests/sim/test_skipped_snapshots.py::test_a_property_test_adapts_its_snapshots",
        "tests/sim/test_skipped_snapshots.py::test_a_small_state_takes_a_snapshot_every_ten_entries",
        "tests/sim/test_skipped_snapshots.py::test_a_large_state_still_compacts_its_log",
        "tests/sim/test_skipped_snapshots.py::test_snapshots_",
        "tests/server/test_roster.py::test_only_changed_records_are_ranked",
        "tests/server/test_change_alarm.py::test_work_does_not_grow_with_the_load",
        "tests/server/test_wakeups.py",
        "tests/server/test_wakeups_seeded.py",
        "tests/sim/test_world.py::test_an_exception_in_a_server",
    ),
}

if not use_compiled(builds_directory()):
    raise pytest.UsageError("the compiled build of these sources is missing: run 'raftsim compile'")


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    names = tuple(name for some in PURE_PYTHON_ONLY.values() for name in some)
    omitted = [item for item in items if item.nodeid.startswith(names)] if names else []
    config.hook.pytest_deselected(items=omitted)
    items[:] = [item for item in items if item not in omitted]
