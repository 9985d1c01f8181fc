"""A trace and its exported history get the same result from the linearizability check."""

import json
from typing import Any

import pytest

from raftsim.check import OK, VIOLATED, Register, linearizable
from raftsim.machine.continuity import recovery_command
from raftsim.machine.sessions import session_command
from raftsim.machine.variable_commands import decode_command, put_command
from raftsim.raft.log import COMMAND, RESTORE_STEP
from raftsim.report.requests import Requests
from raftsim.trace.events import APPLY, OUTCOME, REQUEST
from raftsim.trace.export.porcupine_history import porcupine
from raftsim.trace.record import Record
from tests.trace.test_export import operation

Events = list[tuple[str, Any]]

OLD, NEW = (put_command("default", "app", {"value": value}, None, 0) for value in ("old", "new"))
OLD_IN_SESSION = session_command(7, 1, OLD)


def apply(index: int, command: bytes, kind: int = COMMAND) -> Events:
    return [(APPLY, [index, {"kind": kind, "data": command.hex()}])]


def write(index: int, command: bytes, *, offset: int = 0) -> Events:
    return [
        (REQUEST, [1, {"type": "Command", "data": command.hex()}]),
        *apply(index, command),
        (OUTCOME, [1, {"kind": "ok", "value": {"result": "ok", "variable": None, "index": index + offset}}]),
    ]


def read(index: int, value: str) -> Events:
    variable = {"Namespace": "default", "Path": "app", "ModifyIndex": index, "Items": {"value": value}}
    return [
        (REQUEST, [1, {"type": "Query", "query": ["get", "default", "app"], "stale": False}]),
        (OUTCOME, [1, {"kind": "ok", "value": {"variable": variable}}]),
    ]


def records(events: Events) -> list[Record]:
    return [Record(float(seq), seq, "n1", kind, None, fields) for seq, (kind, fields) in enumerate(events, 1)]


def check_trace(events: Events, *, complete: bool) -> str:
    requests = Requests()
    for record in records(events):
        requests.note(record)
    clients = requests.result(len(events), decode_command, complete=complete)
    assert clients is not None
    return clients.verdict or clients.reason


def check_export(events: Events) -> str:
    lines = porcupine(records(events), decode_command)
    return linearizable([operation(json.loads(line)) for line in lines], Register()).verdict


RECOVERY = apply(2, recovery_command(1, 900))
HISTORIES = {
    "current read": (write(1, OLD) + write(2, NEW) + read(2, "new"), True, OK),
    "stale read": (write(1, OLD) + write(2, NEW) + read(1, "old"), True, VIOLATED),
    "phantom value": (write(1, OLD) + read(9, "new"), True, VIOLATED),
    "write before the recording": (read(5, "old") + write(7, NEW), False, OK),
    "missing request": (write(1, OLD) + apply(2, NEW) + read(2, "new"), False, OK),
    "current read with an offset": (write(7, OLD, offset=900) + read(907, "old"), False, OK),
    "stale read with an offset": (
        write(7, OLD, offset=900) + write(8, NEW, offset=900) + read(907, "old"),
        False,
        VIOLATED,
    ),
    "renumbered value": (write(1, OLD) + RECOVERY + read(900, "old"), True, OK),
    "phantom value after a recovery": (write(1, OLD) + RECOVERY + read(900, "new"), True, VIOLATED),
    "retry after a lost response": (
        write(1, OLD_IN_SESSION) + write(2, NEW) + write(3, OLD_IN_SESSION) + read(2, "new"),
        True,
        OK,
    ),
}


@pytest.mark.parametrize("name", HISTORIES)
def test_trace_and_export_have_the_same_verdict(name: str) -> None:
    events, complete, verdict = HISTORIES[name]
    assert check_trace(events, complete=complete) == check_export(events) == verdict


@pytest.mark.parametrize(
    ("events", "reason"),
    [
        (write(1, OLD) + write(2, NEW) + apply(3, b"", RESTORE_STEP) + read(1, "old"), "a restore replaced"),
        (write(1, OLD) + write(2, NEW) + apply(2, b"", RESTORE_STEP) + read(1, "old"), "a restore replaced"),
    ],
    ids=["during the trace", "at an index that a recovery reused"],
)
def test_history_with_a_restore_is_neither_checked_nor_exported(events: Events, reason: str) -> None:
    assert reason in check_trace(events, complete=False)
    with pytest.raises(ValueError, match=reason):
        check_export(events)


@pytest.mark.parametrize(("last_step", "is_checked"), [(b"\3", True), (b"\2", False), (b"\1", False)])
def test_only_an_aborted_restore_leaves_the_history_checkable(last_step: bytes, *, is_checked: bool) -> None:
    restore = apply(3, b"\0", RESTORE_STEP) + apply(4, last_step, RESTORE_STEP)
    writes = write(1, OLD) + write(2, NEW)
    verdict = check_trace(writes + restore + read(1, "old"), complete=True)
    assert (verdict == check_trace(writes + read(1, "old"), complete=True)) == is_checked
