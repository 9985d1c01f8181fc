"""Tests of the statistics and listings of an archive's state."""

import pytest

from raftsim.machine.acl_commands import bootstrap_command, put_policy_command
from raftsim.machine.acl_machine import WithAcl
from raftsim.machine.acl_policy import read_rules
from raftsim.machine.acl_records import pack_table, unpack_table
from raftsim.machine.autopilot_config import AUTOPILOT, AutopilotConfig
from raftsim.machine.base import run_to_completion
from raftsim.machine.scheduler_config import SCHEDULER, SchedulerConfig
from raftsim.machine.sessions import register_command, session_command
from raftsim.machine.standard import standard_machine
from raftsim.machine.variable_commands import put_command
from raftsim.server.storage.archive_content import Stat, document, stats

ACCESSOR, SECRET = (f"{digit * 8}-0000-0000-0000-000000000000" for digit in "12")
RULES = 'operator { policy = "read" }'


@pytest.fixture
def state() -> bytes:
    """Return a state that has every kind of object."""
    machine = WithAcl(standard_machine())
    machine.apply(2, bootstrap_command(0, ACCESSOR, SECRET, 5))
    machine.apply(3, put_policy_command("readers", "", RULES, read_rules(RULES)))
    machine.apply(4, register_command(70))
    machine.apply(5, session_command(4, 1, put_command("default", "a", {"key": "1"}, None, 80)))
    machine.apply(6, put_command("default", "b", {"key": "2"}, None, 90))
    access, rest = run_to_completion(unpack_table(machine.snapshot()))
    autopilot = AUTOPILOT.head(AutopilotConfig(min_quorum=3, modify_index=7))
    scheduler = SCHEDULER.head(SchedulerConfig(algorithm="spread", modify_index=8))
    return b"".join([*pack_table(access), *autopilot, *scheduler, *rest])


def test_stats_cover_entire_state_largest_first(state: bytes) -> None:
    found = stats([state], len(state))
    assert {stat.name: stat.count for stat in found} == {
        "Access": 2,
        "Autopilot": 1,
        "Scheduler": 1,
        "Sessions": 1,
        "Variables": 2,
    }
    sizes = [stat.size for stat in found]
    assert sum(sizes) == len(state)
    assert sizes == sorted(sizes, reverse=True)


def test_stats_omit_kinds_that_are_not_stored() -> None:
    empty = b"".join(standard_machine().snapshot())
    assert {stat.name: stat.count for stat in stats([empty], len(empty))} == {"Variables": 0, "Sessions": 0}


def test_foreign_state_is_reported_as_one_object() -> None:
    assert stats([b"foreign"], 7) == [Stat("State", 1, 7)]


def test_document_lists_everything_except_secrets_and_hashes(state: bytes) -> None:
    found = document([state])
    assert (found["Autopilot"]["MinQuorum"], found["Scheduler"]["Algorithm"]) == (3, "spread")
    assert found["Sessions"] == [{"ID": 4, "Opened": 70, "Used": 5, "Last": 1}]
    assert [variable["Items"] for variable in found["Variables"]] == [{"key": "1"}, {"key": "2"}]
    (token,), (policy,) = found["Tokens"], found["Policies"]
    assert (token["Accessor"], policy["Name"]) == (ACCESSOR, "readers")
    assert "Hash" not in token | policy
    assert SECRET not in str(found)


def test_filter_applies_to_objects_and_configurations(state: bytes) -> None:
    found = document([state], lambda item: item.get("ModifyIndex") in (6, 7))
    assert [variable["Path"] for variable in found.pop("Variables")] == ["b"]
    assert found.pop("Autopilot")["MinQuorum"] == 3
    assert found == {"Policies": [], "Scheduler": None, "Sessions": [], "Tokens": []}
