"""The history of a recording that starts after a restore has raised the indexes."""

from __future__ import annotations

import pytest

from raftsim.machine.variable_commands import decode_command, put_command
from raftsim.raft.log import COMMAND
from raftsim.report.variable_history import Call, NotCheckable, variable_history
from raftsim.trace.events import APPLY, OUTCOME, REQUEST
from raftsim.trace.record import Record

PUT = put_command("default", "app", {"value": "x"}, None, 0).hex()


def history_length(*, log_index: int, modify_index: int) -> int:
    def record(seq: int, kind: str, *fields: object) -> Record:
        return Record(time=0.0, seq=seq, node="n1", kind=kind, cause=None, fields=list(fields))

    outcome = {"kind": "ok", "value": {"result": "ok", "variable": None, "index": modify_index}}
    call = Call("c1", record(1, REQUEST, 1, {"type": "Command", "data": PUT}), record(3, OUTCOME, 1, outcome))
    applied = record(2, APPLY, log_index, {"kind": COMMAND, "data": PUT})
    return len(variable_history([call], [applied], decode_command, complete=False))


def test_history_after_restore_is_not_checkable() -> None:
    assert history_length(log_index=7, modify_index=7) == 1
    with pytest.raises(NotCheckable, match="a restore raised"):
        history_length(log_index=7, modify_index=907)
