"""Tests for exactly-once commands (dissertation 6.3). Every duplicate of a command gets the same result.

A checker follows the commands and results without inspecting the session table. Injected bugs show that it works.
"""

import itertools
from collections.abc import Callable, Iterable, Iterator
from random import Random
from typing import Any

import msgpack
import pytest
from hypothesis import given
from hypothesis import strategies as st

from raftsim.machine.base import REGISTRATION, InvalidRequest, Slices, run_to_completion
from raftsim.machine.session_table import Limits, Session
from raftsim.machine.sessions import (
    FORGOTTEN,
    OK,
    REGISTER_PREFIX,
    UNKNOWN_SESSION,
    Sessions,
    bound_register_command,
    close_command,
    register_command,
    session_command,
)
from raftsim.machine.variable_commands import put_command, release_command
from raftsim.machine.variables import Variables
from tests.machine.helpers import cut, with_one_field_replaced

FEW = Limits(sessions=3, results=4)
Make = Callable[[], Sessions]


class Recorder:
    """A machine that answers with the number of the command, so that every application has another result."""

    def __init__(self) -> None:
        self.applied: list[bytes] = []

    def check_command(self, data: bytes) -> None:
        if data == b"bad":
            raise InvalidRequest("bad")

    def apply(self, index: int, data: bytes) -> Any:
        self.applied.append(data)
        return {"number": len(self.applied), "index": index}

    def snapshot(self) -> Iterator[bytes]:
        return iter([msgpack.packb(list(self.applied))])

    def restore(self, state: Iterable[bytes]) -> Slices[None]:
        whole = b"".join(state)
        yield
        self.applied = msgpack.unpackb(whole)

    def replace(self, index: int, state: Iterable[bytes]) -> Slices[None]:
        del index
        yield from self.restore(state)

    def query(self, query: tuple[Any, ...]) -> Any:
        return len(self.applied), query


def recorded(limits: Limits = FEW) -> Sessions:
    return Sessions(Recorder(), limits)


# A step of a run: a command of a client. It names a session by its place among the opened ones; the run finds the id.
OPEN, SEND, CLOSE, PLAIN, RESTORE = "open", "send", "close", "plain", "restore"
Step = tuple[str, int, int]
# Most steps use the newest session, so that it sees duplicates and evicts results.
STEPS = st.lists(
    st.tuples(
        st.sampled_from([*[SEND] * 12, OPEN, OPEN, CLOSE, PLAIN, RESTORE]),
        st.sampled_from([0, 0, 0, 0, 0, 1, 2, 3]),
        st.integers(1, 9),
    ),
    min_size=25,
    max_size=80,
).map(lambda steps: [(OPEN, 0, 0), *steps])


def random_steps(random: Random) -> list[Step]:
    kinds = random.choices([OPEN, SEND, CLOSE, PLAIN, RESTORE], [4, 30, 1, 1, 2], k=80)
    return [(kind, random.randrange(6), random.randint(1, 9)) for kind in kinds]


class Checker:
    """Follows a run and checks every answer."""

    def __init__(self) -> None:
        self.recent: list[int] = []  # ids of the open sessions, the last used at the end
        self.first: dict[tuple[int, int], Any] = {}  # (session, sequence) -> its first result

    def opened(self, id: int) -> None:
        self.recent = [*self.recent[-(FEW.sessions - 1) :], id]

    def closed(self, id: int, answer: Any) -> None:
        assert (answer["outcome"] == OK) == (id in self.recent)
        self.recent = [other for other in self.recent if other != id]

    def answered(self, id: int, sequence: int, answer: Any, *, is_new: bool) -> None:
        """`is_new`: the inner machine has applied the command."""
        if id not in self.recent:
            assert answer.get("reason") == UNKNOWN_SESSION
            return
        self.recent.remove(id)
        self.recent.append(id)
        if answer["outcome"] != OK:
            assert answer["reason"] == FORGOTTEN
            assert len([1 for other, number in self.first if other == id and number > sequence]) >= FEW.results
            return
        assert is_new == ((id, sequence) not in self.first), "applied twice, or answered without"
        assert answer["value"] == self.first.setdefault((id, sequence), answer["value"])


def run_steps(make: Make, steps: Iterable[Step]) -> None:
    """Two servers apply the same log. At each RESTORE step, one of them is replaced by a restored copy of it."""
    checker = Checker()
    servers = [make(), make()]
    ids: list[int] = []
    index = 1
    for kind, which, sequence in steps:
        if kind == RESTORE:
            fresh = make()
            run_to_completion(fresh.restore(servers[0].snapshot()))
            servers[0] = fresh
            continue
        index += 1
        id = ids[which] if which < len(ids) else 10_000 + which
        data = {
            OPEN: register_command(index),
            SEND: session_command(id, sequence, f"{id} {sequence}".encode()),
            CLOSE: close_command(id),
            PLAIN: b"plain",
        }[kind]
        before = servers[1].query(())[0]
        answers = [server.apply(index, data) for server in servers]
        asked = servers[1].query(())[0] - before
        assert answers[0] == answers[1], "two servers answer differently"
        match kind:
            case "open":
                assert answers[0] == {"outcome": OK, "value": index}
                checker.opened(index)
                ids = [index, *ids][:6]
            case "close":
                checker.closed(id, answers[0])
            case "send":
                checker.answered(id, sequence, answers[0], is_new=asked == 1)
                assert answers[0]["outcome"] == OK or asked == 0
            case "plain":
                assert asked == 1
    assert b"".join(servers[0].snapshot()) == b"".join(servers[1].snapshot())


@given(STEPS)
def test_duplicate_commands_are_applied_once_and_return_the_same_result(steps: list[Step]) -> None:
    run_steps(recorded, steps)


def test_commands_are_applied_once_in_long_runs() -> None:
    for seed in range(100):
        run_steps(recorded, random_steps(Random(seed)))


class AppliesAgain(Sessions):
    """Applies a repeated command again."""

    def _apply_once(self, index: int, id: int, sequence: int, command: bytes) -> dict[str, Any]:
        session = self._sessions.get(id)
        if session:
            session.results.pop(sequence, None)
        return super()._apply_once(index, id, sequence, command)


class NoTableInSnapshot(Sessions):
    def snapshot(self) -> Iterator[bytes]:
        return Sessions(self._machine, FEW).snapshot()


class NoResultsInSnapshot(Sessions):
    def snapshot(self) -> Iterator[bytes]:
        bare = Sessions(self._machine, FEW)
        bare._sessions = {id: Session(old.opened_ns, old.used, old.forgotten) for id, old in self._sessions.items()}
        return bare.snapshot()


class ExpiryByClock(Sessions):
    """Closes idle sessions by the clock of the server, which differs from server to server."""

    clocks = itertools.cycle([3, 5])

    def __init__(self) -> None:
        super().__init__(Recorder(), FEW)
        self.patience = next(self.clocks)  # one server is slower than the other

    def apply(self, index: int, data: bytes) -> Any:
        for id in [id for id, session in self._sessions.items() if session.used + self.patience < index]:
            del self._sessions[id]
        return super().apply(index, data)


class OldestExpires(Sessions):
    """Replaces the oldest session instead of the least recently used one."""

    def _register(self, id: int, index: int, time_ns: int) -> dict[str, Any]:
        self._sessions = dict(sorted(self._sessions.items()))
        return super()._register(id, index, time_ns)


class OrderLostInSnapshot(Sessions):
    def restore(self, state: Iterable[bytes]) -> Slices[None]:
        yield from super().restore(state)
        self._sessions = dict(sorted(self._sessions.items()))


class OnlyUpwards(Sessions):
    """Refuses a command that arrives after one with a higher number."""

    def _apply_once(self, index: int, id: int, sequence: int, command: bytes) -> dict[str, Any]:
        session = self._sessions.get(id)
        if session and sequence < session.last() and sequence not in session.results:
            return {"outcome": "refused", "reason": FORGOTTEN}
        return super()._apply_once(index, id, sequence, command)


class ForgetsWithoutATrace(Sessions):
    """Applies a command again after its result was forgotten."""

    def _apply_once(self, index: int, id: int, sequence: int, command: bytes) -> dict[str, Any]:
        answer = super()._apply_once(index, id, sequence, command)
        if id in self._sessions:
            self._sessions[id].forgotten = 0
        return answer


@pytest.mark.parametrize(
    "make",
    [
        lambda: AppliesAgain(Recorder(), FEW),
        lambda: NoTableInSnapshot(Recorder(), FEW),
        lambda: NoResultsInSnapshot(Recorder(), FEW),
        ExpiryByClock,
        lambda: OldestExpires(Recorder(), FEW),
        lambda: OrderLostInSnapshot(Recorder(), FEW),
        lambda: OnlyUpwards(Recorder(), FEW),
        lambda: ForgetsWithoutATrace(Recorder(), FEW),
    ],
    ids=[
        "applies again",
        "table not in the snapshot",
        "results not in the snapshot",
        "expiry by clock",
        "oldest expires",
        "order not in the snapshot",
        "only upwards",
        "forgets without a trace",
    ],
)
def test_injected_bug_is_detected(make: Make) -> None:
    caught = 0
    for seed in range(100):
        try:
            run_steps(make, random_steps(Random(seed)))
        except AssertionError, ValueError:  # the latter: its own snapshot is invalid
            caught += 1
    assert caught >= 5


def test_results_are_bounded_in_bytes_but_the_newest_is_kept() -> None:
    machine = Sessions(Variables(), Limits(result_bytes=1000))
    id = machine.apply(2, register_command(1))["value"]
    answers = {}
    for sequence in range(1, 6):
        put = put_command("default", f"p/{sequence}", {"k": "x" * 2000}, None, 1)
        answers[sequence] = machine.apply(2 + sequence, session_command(id, sequence, put))
        assert machine.apply(100, session_command(id, sequence, put)) == answers[sequence]
    assert machine.apply(101, session_command(id, 4, put_command("default", "p", {}, None, 1)))["reason"] == FORGOTTEN
    assert len(b"".join(machine.snapshot())) - len(b"".join(Sessions(machine._machine).snapshot())) < 2500


def test_first_attempt_returns_the_inner_result() -> None:
    plain, wrapped = Variables(), Sessions(Variables())
    put = put_command("default", "a", {"b": "1", "a": "2"}, None, 7)
    id = wrapped.apply(2, register_command(1))["value"]
    assert wrapped.apply(3, session_command(id, 1, put)) == {"outcome": OK, "value": plain.apply(3, put)}
    assert wrapped.query(("get", "default", "a")) == plain.query(("get", "default", "a"))


def test_result_does_not_alias_session_table() -> None:
    machine = recorded()
    id = machine.apply(2, register_command(1))["value"]
    machine.apply(3, session_command(id, 1, b"x"))["value"]["number"] = 99
    assert machine.apply(4, session_command(id, 1, b"x"))["value"]["number"] == 1


def test_session_query() -> None:
    machine = recorded()
    assert machine.query(("session", 2)) is None
    machine.apply(2, register_command(77))
    assert machine.query(("session", 2)) == {"opened_ns": 77, "used": 2, "last": 0}
    machine.apply(3, session_command(2, 5, b"x"))
    machine.apply(4, session_command(2, 4, b"x"))
    assert machine.query(("session", 2)) == {"opened_ns": 77, "used": 4, "last": 5}
    assert machine.apply(5, close_command(2)) == {"outcome": OK, "value": None}
    assert machine.query(("session", 2)) is None


@pytest.mark.parametrize(
    "data",
    [
        b"bad",
        session_command(2, 1, b"bad"),
        session_command(0, 1, b"x"),
        session_command(2, 0, b"x"),
        session_command(2, 1, close_command(2)),
        register_command(-1),
        close_command(0),
        b"\xc1",
        b"\xc1\xc0",
        b"\xc1" + msgpack.packb((3, 1)),
        b"\xc1" + msgpack.packb((0,)),
        b"\xc1" + msgpack.packb((0, 1, 1)),
        b"\xc1" + msgpack.packb((3, -1, 1)),
        b"\xc1" + msgpack.packb((3, 1, -1)),
        b"\xc1" + msgpack.packb((3, 1, 1, 1, 1)),
        b"\xc1" + msgpack.packb((0, 2, 1, b"x")),
        b"\xc1" + msgpack.packb((2, 2, 1, b"x")),
        b"\xc1" + msgpack.packb((1, 2, 1, "x")),
        b"\xc1" + msgpack.packb((1, 2, 2**63, b"x")),
        b"\xc1" + msgpack.packb(b"\x00\x01"),
        b"\xc1" + msgpack.packb((1, 2, True, b"x")),
        b"\xc1" + msgpack.packb((2, 1)) + b"\x00",
    ],
)
def test_invalid_commands_are_rejected(data: bytes) -> None:
    with pytest.raises(InvalidRequest):
        recorded().check_command(data)


SESSION_PREFIX = b"\xc1"
SESSION_COMMANDS = st.sampled_from([register_command(1), session_command(1, 1, b"x"), close_command(1)])


@given(
    with_one_field_replaced(SESSION_COMMANDS.map(lambda data: data.removeprefix(SESSION_PREFIX))),
    st.binary(max_size=40),
)
def test_accepted_commands_can_be_applied(mutated: bytes, garbage: bytes) -> None:
    machine = recorded()
    machine.apply(1, register_command(1))
    for index, data in enumerate((SESSION_PREFIX + mutated, SESSION_PREFIX + garbage), 2):
        try:
            machine.check_command(data)
        except InvalidRequest:
            continue
        result = machine.apply(index, data)
        assert result["outcome"] == OK or result["reason"] == UNKNOWN_SESSION


def busy() -> Sessions:
    machine = recorded()
    for index, (kind, _, sequence) in enumerate(random_steps(Random(1)), 2):
        id = max(machine._sessions, default=0)
        machine.apply(index, register_command(index) if kind == OPEN else session_command(id or 1, sequence, b"x"))
    return machine


@given(st.lists(st.integers(0, 400), max_size=8))
def test_snapshot_can_be_split_anywhere(places: list[int]) -> None:
    state = b"".join(busy().snapshot())
    machine = recorded()
    run_to_completion(machine.restore(cut(state, places)))
    assert b"".join(machine.snapshot()) == state


def test_commands_are_applied_while_a_snapshot_is_read() -> None:
    machine = busy()
    before = b"".join(machine.snapshot())
    parts = machine.snapshot()
    for index in range(200, 220):
        machine.apply(index, register_command(1))
        machine.apply(index, session_command(index, 1, b"x"))
    # The inner recorder makes its only part during the call. The table is packed only now.
    assert b"".join(parts) == before


HEADER = ("sessions", 1, 1)
ROW = (2, 1, 9, 3, ((4, b"\xc0"), (5, b"\x01")))
INSIDE = msgpack.packb([])


def test_snapshot_format_is_stable() -> None:
    state = msgpack.packb(HEADER) + msgpack.packb(ROW) + INSIDE
    machine = recorded()
    run_to_completion(machine.restore([state]))
    assert b"".join(machine.snapshot()) == state
    assert machine.apply(10, session_command(2, 5, b"x"))["value"] == 1


@pytest.mark.parametrize(
    "objects",
    [
        (),
        (HEADER,),
        (("variables", 1, 1), ROW),
        (("sessions", 2, 1), ROW),
        (("sessions", 0, 1), ROW),
        (("locks", 1, 1), ROW),
        (("sessions", 1, -1),),
        (("sessions", 1, 2), ROW, (2, 1, 10, 0, ())),  # duplicate ID
        (("sessions", 1, 2), ROW, (3, 1, 8, 0, ())),  # not in order of use
        (HEADER, (2, -1, 9, 0, ())),
        (HEADER, (2, 1, 9.0, 0, ())),
        (HEADER, (2, 1, 9, -1, ())),
        (HEADER, (*ROW[:4], ((4.0, b"\xc0"),))),
        (("sessions", 1, 9), ROW),
        (("sessions", 1, 2), ROW, ROW),
        (("sessions", 1, 2), ROW, (3, *ROW[1:])),  # used at the same index
        (HEADER, (0, *ROW[1:])),
        (HEADER, (10, *ROW[1:])),  # used before it was opened
        (HEADER, (*ROW[:3], 4, ROW[4])),  # forgotten and remembered
        (HEADER, (*ROW[:4], ROW[4][::-1])),
        (HEADER, (*ROW[:4], ((4, b"\xc1"),))),
        (HEADER, (*ROW[:4], ((4, "text"),))),
        (HEADER, ROW[:4]),
        (HEADER, {}),
    ],
)
def test_an_invalid_state_changes_nothing(objects: tuple[Any, ...]) -> None:
    machine = busy()
    before = b"".join(machine.snapshot())
    with pytest.raises(ValueError, match=r"state|session"):
        run_to_completion(machine.restore([*map(msgpack.packb, objects), INSIDE] if objects else []))
    assert b"".join(machine.snapshot()) == before


@pytest.mark.parametrize("claim", [b"\xdd\xff\xff\xff\xff", b"\xdf\xff\xff\xff\xff", b"\xc6\xff\xff\xff\xff"])
def test_oversized_length_prefix_is_rejected(claim: bytes) -> None:
    with pytest.raises(ValueError, match="state"):
        run_to_completion(recorded().restore([msgpack.packb(HEADER), claim]))


BOUND = bound_register_command(register_command(7), "history")


@pytest.mark.parametrize(
    ("command", "expected"),
    [
        (register_command(7), "c1 92 00 07"),
        (session_command(5, 6, b"x"), "c1 94 01 05 06 c40178"),
        (close_command(5), "c1 92 02 05"),
        (BOUND, "c1 93 03 07 cf1925bc58ff834191"),
    ],
)
def test_command_format_is_stable(command: bytes, expected: str) -> None:
    assert command == bytes.fromhex(expected)
    assert command.startswith(REGISTER_PREFIX) == (command == register_command(7))


def test_bound_session_id_is_stable() -> None:
    """Every release must derive the same ID from the same log entry."""
    machine = recorded()
    id = machine.apply(5, BOUND)["value"]
    assert id == 2318732132604151843
    assert machine.query(("session", id)) == {"opened_ns": 7, "used": 5, "last": 0}


@pytest.mark.parametrize(
    ("command", "expected"),
    [
        (register_command(0), None),
        (close_command(1), None),
        (BOUND, REGISTRATION),
        (SESSION_PREFIX + msgpack.packb((3, 0, 0)), REGISTRATION),
        (session_command(1, 2**63 - 1, release_command("default", "a", 7, "id")), None),
    ],
)
def test_only_a_bound_registration_is_reported(command: bytes, expected: str | None) -> None:
    assert Sessions(Variables()).check_command(command) == expected


def test_nested_results_are_sorted_and_contain_no_tuples(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Recorder, "apply", lambda *_: {"b": ({"d": 1.5, "c": ()},), "a": None})
    machine = recorded()
    machine.apply(2, register_command(7))
    for index in (3, 4):
        value = machine.apply(index, session_command(2, 1, b"x"))["value"]
        assert repr(value) == repr({"a": None, "b": [{"c": [], "d": 1.5}]})
