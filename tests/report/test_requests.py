"""The smallest illegal history and the longest waits, computed from handwritten events."""

from pathlib import Path
from typing import Any

from raftsim.machine.sessions import session_command
from raftsim.machine.variable_commands import decode_command, delete_command, put_command
from raftsim.report.report_model import Clients
from raftsim.report.requests import Requests
from raftsim.trace.events import APPLY, OUTCOME, REQUEST
from raftsim.trace.file import TraceReader
from raftsim.trace.record import Record
from tests.report.runs import played


class RequestLog:
    """Requests to n1 and their outcomes, one second apart or at given times."""

    def __init__(self) -> None:
        self.now = 0.0
        self._requests = Requests()
        self._seq = 0

    def put(self, number: int, value: str, at: float | None = None) -> None:
        self.submit(number, put_command("default", "x", {"value": value}, None, 0), at)

    def submit(self, number: int, command: bytes, at: float | None = None) -> None:
        self._note(REQUEST, [number, {"type": "Command", "data": command.hex()}], at)

    def apply(self, index: int, command: bytes) -> None:
        self._note(APPLY, [index, {"type": "Entry", "term": 1, "kind": 1, "data": command.hex()}], None)

    def get(self, number: int, at: float | None = None) -> None:
        self._note(REQUEST, [number, {"type": "Query", "query": ["get", "default", "x"], "stale": False}], at)

    def respond(
        self, number: int, kind: str = "ok", value: str | None = None, at: float | None = None, **extra: Any
    ) -> None:
        items = {"Namespace": "default", "Path": "x", "Items": {"value": value}, **extra}
        self.end(number, kind, {"variable": None if value is None else items}, at)

    def end(self, number: int, kind: str, found: Any, at: float | None = None) -> None:
        self._note(OUTCOME, [number, {"type": "Outcome", "kind": kind, "reason": "", "value": found}], at)

    def clients(self, *, complete: bool = False) -> Clients:
        found = self._requests.result(self.now, decode_command, complete=complete)
        assert found is not None
        return found

    def _note(self, kind: str, fields: Any, at: float | None) -> None:
        self._seq += 1
        self.now = self.now + 1 if at is None else at
        self._requests.note(Record(self.now, self._seq, "n1", kind, None, fields))


def test_stale_read_is_a_violation() -> None:
    log = RequestLog()
    for number, value in enumerate(("old", "new"), 1):
        log.put(number, value)
        log.respond(number)
    log.get(3)
    log.respond(3, value="old")
    found = log.clients()
    assert found.verdict == "violated"
    assert [(one.function, one.key, one.value) for one in found.illegal] == [
        ("put", "default/x", "old"),
        ("put", "default/x", "new"),
        ("get", "default/x", "old"),
    ]
    assert (found.illegal[-1].called_s, found.illegal[-1].returned_s) == (5.0, 6.0)


def test_untraced_requests_are_not_violations() -> None:
    """The variable exists before the trace starts, and a client whose request is not in the trace deletes it."""
    log = RequestLog()
    log.get(1)
    log.respond(1, value="from before", ModifyIndex=7)
    log.apply(9, delete_command("default", "x", None))
    log.get(2)
    log.respond(2)
    assert log.clients().verdict == "ok"


def test_complete_trace_requires_an_entry_for_each_version() -> None:
    log = RequestLog()
    log.apply(7, put_command("default", "y", {"value": "lost"}, None, 0))
    log.get(1)
    log.respond(1, value="new", ModifyIndex=7)
    assert log.clients(complete=True).verdict == "violated"
    log.apply(7, put_command("default", "x", {"value": "new"}, None, 0))  # after a recovery
    assert log.clients(complete=True).verdict == "ok"


def test_partial_trace_has_no_false_violation(tmp_path: Path) -> None:
    """The trace starts at any event, and some requests are missing, as for a busy server."""
    recording = played("leader-isolated", 7).recording
    assert recording is not None
    (tmp_path / "run.jsonl.gz").write_bytes(recording.packed)
    with TraceReader(str(tmp_path / "run.jsonl.gz")) as trace:
        records = list(trace)
    for begin in range(0, len(records), len(records) // 12):
        for omitted in (None, REQUEST, OUTCOME):
            requests = Requests()
            for record in records[begin:]:
                if record.kind != omitted or record.seq % 3:
                    requests.note(record)
            found = requests.result(records[-1].time, decode_command)
            assert found is None or found.verdict == "ok", (begin, omitted, found)


def test_failed_check_and_set_is_a_read() -> None:
    """The check-and-set failed, so no read may return its value."""
    log = RequestLog()
    log.put(1, "first")
    log.respond(1)
    log.submit(2, put_command("default", "x", {"value": "late"}, 0, 0))
    log.end(2, "ok", {"result": "conflict", "variable": {"Items": {"value": "first"}}})
    assert log.clients().verdict == "ok"
    log.get(3)
    log.respond(3, value="late")
    assert log.clients().verdict == "violated"


def test_repeated_session_command_is_applied_once() -> None:
    """The retried command took effect before the other write."""
    log = RequestLog()
    command = session_command(5, 1, put_command("default", "x", {"value": "early"}, None, 0))
    log.submit(1, command)
    log.respond(1, "unknown")
    log.put(2, "later")
    log.respond(2)
    log.submit(3, command)
    log.end(3, "ok", {"outcome": "ok", "value": {"result": "ok"}})
    log.get(4)
    log.respond(4, value="later")
    assert log.clients().verdict == "ok"


def test_longest_wait_starts_at_first_failure() -> None:
    log = RequestLog()
    log.put(1, "a", at=1)
    log.respond(1, at=2)
    log.put(2, "b", at=3)
    log.respond(2, "refused", at=6)
    log.put(3, "b", at=6.1)
    log.respond(3, at=9)
    (client,) = log.clients().clients
    assert (client.since_s, client.longest_s, client.served_again) == (3, 6, True)
    assert (client.ok, client.refused, client.unknown) == (2, 1, 0)


def test_idle_time_after_failure_is_not_a_wait() -> None:
    log = RequestLog()
    log.put(1, "a", at=1)
    log.respond(1, "refused", at=2)
    log.get(2, at=50)
    log.respond(2, at=51)
    (client,) = log.clients().clients
    assert (client.since_s, client.longest_s, client.served_again) == (1, 1, False)


def test_trace_without_requests() -> None:
    assert Requests().result(1.0, decode_command) is None
