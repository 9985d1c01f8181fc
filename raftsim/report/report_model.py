"""The content of a report. `report.json` is its JSON form, and the HTML page shows nothing else.

Times are seconds since the start of the run. `to_s` is None if something lasted until the end.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, fields, is_dataclass
from typing import Any

from raftsim import __version__

SCHEMA = "raftsim.report/1"
_INTERNAL = {"internal": True}  # marks a field that report.json omits


@dataclass(frozen=True, slots=True)
class Told:
    """One line of a step's output. `wrong`: the line gives the reason why the run did not pass.

    `verb` is the keyword of the step that the line announces, and `role` is the new role that it reports, if any.
    """

    time_s: float
    text: str
    wrong: bool = False
    verb: str = field(default="", metadata=_INTERNAL)
    role: str = field(default="", metadata=_INTERNAL)


@dataclass(frozen=True, slots=True)
class Step:
    """`time_s`: when the step began; None if the run ended before. `note`: the comment above it in the file."""

    line: int
    note: str
    source: str
    time_s: float | None
    told: tuple[Told, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class Facts:
    """Facts that need no trace. `word` is the verdict as the terminal shows it, `summary` its line of counts."""

    name: str
    file: str
    about: str
    paper: str = ""
    scenario: str
    verdict: str
    word: str
    exit_code: int
    reason: str
    judge: str
    line: int = 0
    seed: int
    mutant: str = ""
    live: bool = False
    version: str = __version__
    digest: str | None = None
    replay: str
    summary: str
    steps: tuple[Step, ...] = ()


@dataclass(frozen=True, slots=True)
class Span:
    """A role or a fault of a server over time. `what` is one word, `detail` the rest.

    The internal fields hold the facts behind `detail`, so that no code has to parse it.
    """

    server: str
    what: str
    detail: str
    from_s: float
    to_s: float | None
    term: int | None = field(default=None, metadata=_INTERNAL)  # of a leader or a candidate
    cut_from: tuple[str, ...] = field(default=(), metadata=_INTERNAL)  # the peers, in one direction or both
    cut_both_ways: bool = field(default=False, metadata=_INTERNAL)  # from at least one of them


@dataclass(frozen=True, slots=True)
class Election:
    """`stood_s`: when the winner started its campaign. `votes`: the voters whose replies it had received."""

    time_s: float
    term: int
    leader: str
    stood_s: float
    votes: tuple[str, ...]
    rivals: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Client:
    """`longest_s`: the longest time without a success, from the first request that failed. `since_s`: its begin."""

    name: str
    ok: int
    refused: int
    unknown: int
    longest_s: float
    since_s: float
    served_again: bool


@dataclass(frozen=True, slots=True)
class Latency:
    """Latencies of the successful requests."""

    function: str
    count: int
    p50_s: float
    p99_s: float
    max_s: float


@dataclass(frozen=True, slots=True)
class Standstill:
    """The longest time without a successful write while a client waited for one."""

    since_s: float
    lasted_s: float
    served_again: bool


@dataclass(frozen=True, slots=True)
class Traffic:
    """`sent`: messages by type. `lost`: messages by reason. `syncs`: completed disk syncs."""

    sent: Mapping[str, int]
    lost: Mapping[str, int]
    entries: int
    syncs: int
    committed: int


@dataclass(frozen=True, slots=True)
class Violation:
    """`causes` lead from the event back to the first cause."""

    time_s: float
    event: int
    sentence: str
    causes: tuple[Cause, ...]


@dataclass(frozen=True, slots=True)
class Cause:
    time_s: float
    event: int
    text: str


@dataclass(frozen=True, slots=True)
class Invariant:
    """`looks`: the number of checks; 0 if no event concerned this invariant."""

    name: str
    says: str
    looks: int
    violation: Violation | None


@dataclass(frozen=True, slots=True)
class Clients:
    """`verdict` on linearizability: ok, violated, unknown, or "" if there was no check, with the `reason`.

    `illegal`: the shortest history that is not linearizable. Its last operation contradicts the others. `standstill` is
    None if no client wrote.
    """

    verdict: str
    reason: str
    illegal: tuple[Operation, ...]
    clients: tuple[Client, ...]
    latencies: tuple[Latency, ...]
    standstill: Standstill | None = None


@dataclass(frozen=True, slots=True)
class Operation:
    client: str
    function: str
    key: str
    value: str
    called_s: float
    returned_s: float | None


@dataclass(frozen=True, slots=True)
class Configuration:
    """`committed_s`: None if it was never committed."""

    index: int
    time_s: float
    committed_s: float | None
    voters: tuple[str, ...]
    outgoing: tuple[str, ...]
    learners: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Message:
    """`lost`: the reason if the message was lost, at `arrived_s`. That is None for a message still in flight.

    `label`: a word or two for the diagram. `text`: a part of a sentence.
    """

    kind: str
    answer: bool
    label: str
    src: str
    dst: str
    sent_s: float
    arrived_s: float | None
    lost: str
    text: str


@dataclass(frozen=True, slots=True)
class Mark:
    """An event on a server's lane."""

    time_s: float
    server: str
    what: str
    text: str


@dataclass(frozen=True, slots=True)
class Scene:
    """A short interval with many events. `left_out`: the number of heartbeats and other messages that are not drawn."""

    from_s: float
    to_s: float
    marks: tuple[Mark, ...]
    messages: tuple[Message, ...]
    left_out: int


@dataclass(frozen=True, slots=True)
class Trace:
    """The part of a report that needs a trace."""

    servers: tuple[str, ...]
    end_s: float
    events: int
    roles: tuple[Span, ...]
    faults: tuple[Span, ...]
    elections: tuple[Election, ...]
    traffic: Traffic
    invariants: tuple[Invariant, ...] = ()
    configurations: tuple[Configuration, ...] = ()
    scenes: tuple[Scene, ...] = ()
    scenes_left_out: int = 0


@dataclass(frozen=True, slots=True)
class Recording:
    """A compressed trace. If it is not `whole`, it has only the messages near interesting events.

    `lecture`: the title of a run with captions, else empty.
    """

    packed: bytes
    whole: bool
    lecture: str = ""


@dataclass(frozen=True, slots=True)
class Run:
    """`trace` is None for a run on real processes, whose events are not all recorded.

    `clients`: from their own records, or else from the trace; None without clients. `recording`: None without a trace,
    or if the trace is too large for a page.
    """

    facts: Facts
    clients: Clients | None
    trace: Trace | None
    recording: Recording | None = None


def document(runs: Sequence[Run]) -> dict[str, Any]:
    """The runs as plain data, without recordings. `raftsim run -trace` writes those."""
    plain_runs = [
        {"facts": _plain(run.facts), "clients": _plain(run.clients), "trace": _plain(run.trace)} for run in runs
    ]
    return {"schema": SCHEMA, "runs": plain_runs}


def json_keys(part: Any) -> list[str]:
    """Return the names of the fields that report.json has for this dataclass."""
    return [declared.name for declared in fields(part) if declared.metadata != _INTERNAL]


def _plain(value: Any) -> Any:
    """Convert dataclasses to dicts, recursively and without their internal fields."""
    if is_dataclass(value):
        return {key: _plain(getattr(value, key)) for key in json_keys(value)}
    if isinstance(value, tuple | list):
        return type(value)(map(_plain, value))
    return value
