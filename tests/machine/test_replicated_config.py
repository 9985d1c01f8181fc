"""Tests for `WithAutopilot`, which keeps the autopilot configuration in the replicated state."""

from dataclasses import astuple, replace
from typing import Any

import msgpack
import pytest

from raftsim.machine.autopilot_config import AUTOPILOT, AutopilotConfig, WithAutopilot, set_command
from raftsim.machine.base import InvalidRequest, run_to_completion
from raftsim.machine.replicated_config import ConfigKind
from raftsim.machine.scheduler_config import SCHEDULER, SchedulerConfig
from raftsim.machine.standard import standard_machine
from raftsim.machine.variable_commands import put_command
from raftsim.machine.variables import Variables
from tests.machine.helpers import state

PUT = put_command("default", "a", {"b": "c"}, None, 0)
THREE = AutopilotConfig(min_quorum=3)


def test_default_configuration_is_not_stored() -> None:
    machine, bare = WithAutopilot(Variables()), Variables()
    for each in (machine, bare):
        each.apply(2, PUT)
    assert machine.config == AutopilotConfig()
    assert machine.query(("autopilot",))["modify_index"] == 1
    assert state(machine) == state(bare)


def test_a_change_keeps_the_create_index() -> None:
    machine = WithAutopilot(Variables())
    forged = replace(THREE, create_index=77, modify_index=99)
    assert machine.apply(5, set_command(forged, None)) == {"applied": True, "index": 5}
    assert machine.config == replace(THREE, create_index=1, modify_index=5)


def test_check_and_set() -> None:
    machine = WithAutopilot(Variables())
    assert machine.apply(5, set_command(THREE, 0)) == {"applied": False, "index": 1}
    assert machine.apply(6, set_command(THREE, 1)) == {"applied": True, "index": 6}
    assert machine.apply(7, set_command(AutopilotConfig(), 1)) == {"applied": False, "index": 6}
    assert machine.config.min_quorum == 3
    assert machine.apply(8, set_command(THREE, 7)) == {"applied": False, "index": 6}
    assert machine.apply(1000, set_command(THREE, 6))["applied"]
    assert machine.apply(1001, set_command(THREE, 1000))["applied"]


def test_other_commands_go_to_the_inner_machine() -> None:
    machine = WithAutopilot(standard_machine())
    assert machine.apply(2, PUT)["result"] == "ok"
    assert machine.query(("get", "default", "a"))["variable"]["Items"] == {"b": "c"}
    with pytest.raises(InvalidRequest):
        machine.check_command(b"nothing")


@pytest.mark.parametrize("size", [1, 2, 11, 12, 13, 200])
def test_snapshot_can_be_split_anywhere(size: int) -> None:
    machine, other = WithAutopilot(standard_machine()), WithAutopilot(standard_machine())
    machine.apply(2, PUT)
    machine.apply(3, set_command(THREE, None))
    whole = state(machine)
    run_to_completion(other.restore(whole[start : start + size] for start in range(0, len(whole), size)))
    assert other.config == machine.config
    assert state(other) == whole


def test_a_state_without_a_configuration_restores_the_defaults() -> None:
    machine, old = WithAutopilot(Variables()), Variables()
    old.apply(2, PUT)
    machine.apply(3, set_command(THREE, None))
    run_to_completion(machine.restore([state(old)]))
    assert machine.config == AutopilotConfig()


def test_operator_restore_sets_the_indexes() -> None:
    machine, other = WithAutopilot(Variables()), WithAutopilot(Variables())
    machine.apply(3, set_command(THREE, None))
    run_to_completion(other.replace(40, [state(machine)]))
    assert other.config == replace(THREE, create_index=40, modify_index=40)


def test_an_invalid_state_changes_nothing() -> None:
    machine = WithAutopilot(Variables())
    machine.apply(3, set_command(THREE, None))
    whole, before = state(machine), machine.config
    for spoilt in (
        whole[:20],
        whole[: len(AUTOPILOT.prefix) + 1],
        whole[:-1],
        AUTOPILOT.prefix + b"\x00\x01\xc1" + whole,
    ):
        with pytest.raises(ValueError, match=r"state|autopilot"):
            run_to_completion(machine.restore([spoilt]))
        with pytest.raises(ValueError, match=r"state|autopilot"):
            run_to_completion(machine.replace(9, [spoilt]))
    assert machine.config == before
    assert state(machine) == whole


FIELDS = astuple(AutopilotConfig())


@pytest.mark.parametrize(
    "command",
    [
        b"",
        b"\xc1",
        msgpack.packb(None),
        msgpack.packb((None,)),
        msgpack.packb((-1, FIELDS)),
        msgpack.packb((True, FIELDS)),
        msgpack.packb((None, FIELDS[:-1])),
        msgpack.packb((None, (1.5, *FIELDS[1:]))),
        msgpack.packb((None, (*FIELDS[:2], 1, *FIELDS[3:]))),
        msgpack.packb((None, (*FIELDS[:3], -1, *FIELDS[4:]))),
        msgpack.packb((None, FIELDS)) + b"\x00",
    ],
)
def test_invalid_commands_are_rejected(command: bytes) -> None:
    with pytest.raises(InvalidRequest, match="malformed autopilot configuration"):
        WithAutopilot(Variables()).check_command(AUTOPILOT.prefix + command)


# The configuration of the scheduler in the replicated state.

SPREAD = SchedulerConfig("spread", pause_eval_broker=True)
SCHEDULER_FIELDS = astuple(SchedulerConfig())


def test_both_configurations_are_in_one_snapshot() -> None:
    machine, other = WithAutopilot(standard_machine()), WithAutopilot(standard_machine())
    machine.apply(2, put_command("default", "a", {"b": "c"}, None, 0))
    assert machine.apply(3, SCHEDULER.command(SPREAD, 1)) == {"applied": True, "index": 3}
    assert machine.apply(4, SCHEDULER.command(SchedulerConfig(), 1)) == {"applied": False, "index": 3}
    machine.apply(5, set_command(AutopilotConfig(min_quorum=3), None))
    whole = b"".join(machine.snapshot())
    run_to_completion(other.restore(whole[start : start + 7] for start in range(0, len(whole), 7)))
    assert other.query(("scheduler",))["algorithm"] == "spread"
    assert other.query(("scheduler",))["modify_index"] == 3
    assert other.config == replace(AutopilotConfig(min_quorum=3), modify_index=5)
    assert b"".join(other.snapshot()) == whole


@pytest.mark.parametrize(
    "fields",
    [
        SCHEDULER_FIELDS[:-1],
        ("best", *SCHEDULER_FIELDS[1:]),
        (SCHEDULER_FIELDS[0], 1, *SCHEDULER_FIELDS[2:]),
        (*SCHEDULER_FIELDS[:8], 1.5, *SCHEDULER_FIELDS[9:]),
        (*SCHEDULER_FIELDS[:-1], -1),
    ],
)
def test_invalid_configurations_are_rejected(fields: tuple[object, ...]) -> None:
    with pytest.raises(InvalidRequest, match="malformed scheduler configuration"):
        WithAutopilot(standard_machine()).check_command(SCHEDULER.prefix + msgpack.packb((None, fields)))


@pytest.mark.parametrize(
    ("kind", "prefix", "defaults"),
    [
        (AUTOPILOT, b"\xc1autopilot", (200_000_000, 10_000_000_000, True, 250, 0, False, False, False)),
        (SCHEDULER, b"\xc1scheduler", ("binpack", True, False, False, False, False, False, False, 0)),
    ],
)
def test_defaults_and_formats_are_stable(kind: ConfigKind[Any], prefix: bytes, defaults: tuple[object, ...]) -> None:
    """Defaults aren't stored, so servers with different defaults would diverge."""
    command = kind.command(kind.default, None)
    assert command == prefix + msgpack.packb((None, (*defaults, 1, 1)))
    machine = WithAutopilot(Variables())
    machine.apply(5, command)
    row = msgpack.packb((*defaults, 1, 5))
    assert state(machine) == prefix + len(row).to_bytes(2, "big") + row + state(Variables())
    assert machine.query((kind.name, "index")) == {"index": 5}


@pytest.mark.parametrize(
    ("field", "lowest", "highest"), [("last_contact_threshold_ns", 1 - 2**63, 2**63 - 1), ("min_quorum", 0, 2**64 - 1)]
)
def test_numeric_ranges(field: str, lowest: int, highest: int) -> None:
    def read(value: Any) -> AutopilotConfig:
        return AUTOPILOT.read(astuple(AutopilotConfig(**{field: value})))

    for value in (lowest, highest):
        assert getattr(read(value), field) == value
    for value in (lowest - 1, highest + 1):
        with pytest.raises(ValueError, match="invalid autopilot"):
            read(value)


def test_splitting_a_snapshot_does_not_read_the_inner_state() -> None:
    [head] = AUTOPILOT.head(THREE)
    pieces = iter([head[:-1], head[-1:], b"inner"])
    config, _ = AUTOPILOT.split_snapshot(pieces)
    assert (config, list(pieces)) == (THREE, [b"inner"])
