"""The data model of a report. `report.json` serializes it, and the HTML page shows the same data.

Times are in seconds since the start of the run. `to_s` is None for anything that lasted until the end.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, fields, is_dataclass
from typing import Any

from raftsim import __version__
from raftsim.base.tiers import PROTOCOL, Tier
from raftsim.trace.timeline.figures import Figures
from raftsim.trace.timeline.model import INTERNAL, Election, Span
from raftsim.trace.timeline.write_stalls import WriteStall

SCHEMA = "raftsim.report/1"
UNDELIVERED = "undelivered"  # the key in `Traffic.lost` for messages that were either lost or still in flight


@dataclass(frozen=True, slots=True)
class OutputLine:
    """One line of a step's output. `wrong` is true if the line explains why the run didn't pass.

    `verb` is the keyword of the step that the line announces, and `role` is the new role that it reports, if any.
    """

    time_s: float
    text: str
    wrong: bool = False
    verb: str = field(default="", metadata=INTERNAL)
    role: str = field(default="", metadata=INTERNAL)


@dataclass(frozen=True, slots=True)
class Step:
    """A scenario step.

    `time_s` is when the step started, or None if the run ended first. `note` is the comment above the step in the
    scenario file.
    """

    line: int
    note: str
    source: str
    time_s: float | None
    told: tuple[OutputLine, ...]


@dataclass(frozen=True, slots=True)
class CodePlace:
    """A place in the code that `raftsim test` ran, and what a server did there.

    `lines[0]` has the number `first`, and `line` is the number of the relevant line. `lines` can be empty.
    """

    action: str
    place: str
    line: int
    first: int
    lines: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class KeyEvent:
    """Something that happened on `server`, possibly because of a message from `sender`. A fault has neither."""

    time_s: float
    text: str
    server: str = ""
    sender: str = ""


@dataclass(frozen=True, slots=True)
class Diagnosis:
    """Why `raftsim test` failed. `table` has a row of headings, and then each server's name and final state."""

    blockage: str
    table: tuple[tuple[str, ...], ...]
    notes: tuple[str, ...]
    events: tuple[KeyEvent, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class Facts:
    """The details of a run that are available without a trace.

    `word` is the verdict as shown in the terminal, and `summary` is the terminal's line of statistics.
    """

    name: str
    file: str
    about: str
    paper: str = ""
    scenario: str
    verdict: str
    word: str
    exit_code: int
    reason: str
    failed_check: str
    line: int = 0
    seed: int
    mutant: str = ""
    live: bool = False
    tier: Tier = PROTOCOL  # only applies in virtual time
    version: str = __version__
    digest: str | None = None
    replay: str
    summary: str
    steps: tuple[Step, ...] = ()
    code: tuple[CodePlace, ...] = field(default=(), metadata=INTERNAL)  # only set by `raftsim test`
    diagnosis: Diagnosis | None = field(default=None, metadata=INTERNAL)  # likewise


@dataclass(frozen=True, slots=True)
class Client:
    """One client's outcomes.

    `longest_s` is its longest wait for a success, measured from the first failed request. `since_s` is when that wait
    started.
    """

    name: str
    ok: int
    refused: int
    unknown: int
    longest_s: float
    since_s: float
    served_again: bool


@dataclass(frozen=True, slots=True)
class Latency:
    """Latency statistics for one type of request, counting only successful requests."""

    function: str
    count: int
    p50_s: float
    p99_s: float
    max_s: float


@dataclass(frozen=True, slots=True)
class Traffic:
    """Traffic totals. `sent` counts messages by type, `lost` counts them by reason, and `syncs` counts disk syncs.

    A total is None if the trace may not record it.
    """

    sent: Mapping[str, int]
    lost: Mapping[str, int]
    entries: int | None
    syncs: int | None
    committed: int | None


@dataclass(frozen=True, slots=True)
class Violation:
    """An invariant violation. `causes` leads from the violating event back to its root cause."""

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
    """The result for one invariant. `looks` is the number of checks, or 0 if no event exercised the invariant."""

    name: str
    says: str
    looks: int
    violation: Violation | None


@dataclass(frozen=True, slots=True)
class Clients:
    """The client results.

    `verdict` is the result of the linearizability check: "ok", "violated", "unknown", or "" if the check didn't run.
    `reason` explains the verdict. `illegal` is the shortest non-linearizable history, whose last operation contradicts
    the others. `standstill` repeats the write stall from the run's figures.
    """

    verdict: str
    reason: str
    illegal: tuple[Operation, ...]
    clients: tuple[Client, ...]
    latencies: tuple[Latency, ...]
    standstill: WriteStall | None = None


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
    """A cluster configuration. `committed_s` is None if it was never committed. `change` is its entry's label."""

    index: int
    time_s: float
    committed_s: float | None
    voters: tuple[str, ...]
    outgoing: tuple[str, ...]
    learners: tuple[str, ...]
    change: str = ""


@dataclass(frozen=True, slots=True)
class ChangeResult:
    """A membership change's commit, rollback, or failure. `label` is for the timeline, and `text` is a sentence."""

    time_s: float
    label: str
    text: str
    api_call: str = ""  # the operator's request, if it removed a peer


@dataclass(frozen=True, slots=True)
class Message:
    """A message in a scene.

    If the message was lost, `lost` is the reason and `arrived_s` is the time of the loss. `arrived_s` is None if the
    trace records neither a delivery nor a loss. `label` is a word or two for the diagram, and `text` is a noun phrase
    for use in a sentence.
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
    """A short interval with many events. `left_out` counts the heartbeats and other messages that aren't drawn."""

    from_s: float
    to_s: float
    marks: tuple[Mark, ...]
    messages: tuple[Message, ...]
    left_out: int


@dataclass(frozen=True, slots=True)
class Trace:
    """The part of a report that requires a trace."""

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
    change_results: tuple[ChangeResult, ...] = field(default=(), metadata=INTERNAL, kw_only=True)
    # True for a user's Raft implementation, whose trace only has the events that raftsim can observe.
    is_partial: bool = field(default=False, metadata=INTERNAL)
    figures: Figures = field(default_factory=Figures, metadata=INTERNAL, kw_only=True)


@dataclass(frozen=True, slots=True)
class Recording:
    """A compressed trace. If `whole` is false, it includes only the messages near notable events.

    `lecture` is the run's title if it has captions, and "" otherwise.
    """

    packed: bytes
    whole: bool
    lecture: str = ""


@dataclass(frozen=True, slots=True)
class Run:
    """One run in a report.

    - `clients` comes from the clients' own records if available, or else from the trace. It's None if there were no
      clients.
    - `trace` is None for a live run, because not all of its events are recorded.
    - `recording` is None if there's no trace or the trace is too large to embed.
    """

    facts: Facts
    clients: Clients | None
    trace: Trace | None
    recording: Recording | None = None
    live_figures: Figures = field(default_factory=Figures)

    @property
    def figures(self) -> Figures:
        return self.live_figures if self.trace is None else self.trace.figures


def document(runs: Sequence[Run]) -> dict[str, Any]:
    """Convert the runs to plain data. Recordings are omitted, because `raftsim run -trace` writes those."""
    plain_runs = [
        {
            "facts": _plain(run.facts),
            "clients": _plain(run.clients),
            "trace": _plain(run.trace),
            "figures": run.figures.plain(),
        }
        for run in runs
    ]
    return {"schema": SCHEMA, "runs": plain_runs}


def json_keys(part: Any) -> list[str]:
    """Return the names of this dataclass's fields that appear in report.json."""
    return [declared.name for declared in fields(part) if declared.metadata != INTERNAL]


def _plain(value: Any) -> Any:
    """Recursively convert dataclasses to dicts, omitting their internal fields."""
    if is_dataclass(value):
        return {key: _plain(getattr(value, key)) for key in json_keys(value)}
    if isinstance(value, tuple | list):
        return type(value)(map(_plain, value))
    return value
