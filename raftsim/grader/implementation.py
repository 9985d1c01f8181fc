"""Loads an implementation, and finds out which facts it shows and which rules can be checked by them."""

from __future__ import annotations

import marshal
import os
import shlex
import sys
import traceback
from collections.abc import Callable, Collection, Mapping
from contextlib import redirect_stdout
from dataclasses import dataclass
from importlib.util import module_from_spec, spec_from_file_location
from io import StringIO
from math import inf
from pathlib import Path
from random import Random
from types import ModuleType
from typing import Any, ClassVar, Final, NamedTuple, Protocol

from raftsim.base import system
from raftsim.check import logs
from raftsim.check.client_history.client_guarantees import HISTORY_RULES
from raftsim.check.commitment import CommitQuorum, CommittedImmutable, CommittedIsDurable, Durability, DurableBeforeSend
from raftsim.check.elections import ElectionSafety, LeaderCompleteness, OneVotePerTerm, UpToDateVotes, VotersOnly
from raftsim.check.expected_state import ExpectedServer, ExpectedState
from raftsim.check.messages import MessageSanity, NoException
from raftsim.check.violation import HELD
from raftsim.grader.program import CALL_S, PACKAGE, CallLimit, CallTooLong, ProgramFailed, Programs
from raftsim.grader.state_facts import COMMIT, LOG, ROLE, TERM, VOTE, FactReader, Numbering, present

# The contract between raftsim and a Raft implementation.
#
# The names in it are public: programs that were written for them must go on working.

SEND: Final = "send"
SAVE: Final = "save"
APPLY: Final = "apply"
SET_TIMER: Final = "set_timer"
RESTORE: Final = "restore"


class Raft(Protocol):
    """An implementation. raftsim makes a new object at each start of a server: `Raft(node, saved)`.

    `saved` is the state of the last `node.save`, or None at the first start. The implementation uses no clock, no
    randomness and no thread of its own. It needs no state machine.

    If it has a method `snapshot(index, state)`, raftsim calls that with the state after the entry at `index`, which is
    applied. The implementation may drop its log up to there, and pass the state to `node.restore` on servers that need
    it, also on its own after a restart.
    """

    def receive(self, sender: str, message: Any) -> object:
        """Handle a message of a peer."""

    def timeout(self) -> object:
        """The timer that was set last has run out."""

    def request(self, command: Any) -> object:
        """Handle a client's command. Returns False if this server is not the leader."""


class Output(NamedTuple):
    """A call of `node`. `value`: the bytes of a copy of the message or the state, or the command, or the seconds.

    `facts`: the message as raftsim shows it, or the facts in the state. `place`: the line of the user's code, if known.
    """

    kind: str
    target: Any  # a peer, or an index
    value: Any
    facts: Any = None
    place: str = ""


class Node:
    """The server, as its implementation sees it: `id`, `peers`, `now` in seconds, `random`, and calls for all output.

    Messages, states and commands are anything that JSON can express, and tuples. They are copied at the call.
    """

    def __init__(self, id: str, peers: tuple[str, ...], random: Random, shift: int = 0) -> None:
        self.id = id
        self.peers = [*peers]
        self.now = 0.0
        self.random = random
        self.stall_s = 0.0  # for programs: see `Cluster`
        self.place = ""  # for programs: the line behind the next call
        self._peers = frozenset(peers)
        self._shift = shift  # 1 if the implementation applies from index 0 on
        self._outputs: list[Output] = []
        self._note: Callable[[str, Any, Any], Any] = lambda _, __, ___: None
        self._place: Callable[[], str] = str

    def send(self, peer: str, message: Any) -> None:
        """Send a message to a peer. It may be lost, delayed, overtaken by others, or delivered twice."""
        if peer not in self._peers:
            raise ValueError(
                f"node.send: there is no peer {peer!r}; the peers of {self.id} are {', '.join(self.peers)}"
            )
        value = packed(message, "node.send: the message")
        self._outputs.append(Output(SEND, peer, value, self._note(SEND, peer, message), self._place()))

    def save(self, state: Any) -> None:
        """Write the state to the disk. It replaces the last one, and is durable when this call returns."""
        value = packed(state, "node.save: the state")
        self._outputs.append(Output(SAVE, None, value, self._note(SAVE, None, state), self._place()))

    def apply(self, index: int, command: Any) -> None:
        """Apply the committed command at `index`. After each start the first index is 1, then each next one follows."""
        if type(index) is not int:
            raise TypeError(f"node.apply: the index must be an integer, not {index!r}")
        self._outputs.append(Output(APPLY, index + self._shift, command, None, self._place()))

    def restore(self, index: int, state: Any) -> None:
        """Replace the state machine by the state of a snapshot. The next index to apply is the one after `index`."""
        if type(index) is not int or index + self._shift < 1:
            raise ValueError(f"node.restore: the index must be an integer from 1 on, not {index!r}")
        value = packed(state, "node.restore: the state")
        self._outputs.append(Output(RESTORE, index + self._shift, value, None, self._place()))

    def set_timer(self, seconds: float) -> None:
        """Call `timeout()` after so many seconds. There is one timer: this call replaces the last one."""
        if not isinstance(seconds, int | float) or not 0 <= seconds < inf:
            raise ValueError(f"node.set_timer: the seconds must be a number from 0 on, not {seconds!r}")
        self._outputs.append(Output(SET_TIMER, None, float(seconds)))

    def take_outputs(self) -> list[Output]:
        """For raftsim: the calls since the last one."""
        outputs, self._outputs = self._outputs, []
        return outputs

    def observe(self, note: Callable[[str, Any, Any], Any], place: Callable[[], str]) -> None:
        """For raftsim: call `note` with each message and state, and `place` for the line of each call."""
        self._note = note
        self._place = lambda: self.place or place()


def packed(value: Any, what: str) -> bytes:
    """A copy of the value as bytes. Raises TypeError for a value that JSON cannot express."""
    try:
        return marshal.dumps(value)
    except ValueError:
        return marshal.dumps(_plain(value, what))


def unpacked(data: bytes) -> Any:
    """A new copy of the value."""
    return marshal.loads(data)


def _plain(value: Any, what: str) -> Any:
    """The value with JSON's own types in place of subclasses such as enums and named tuples."""
    if value is None or isinstance(value, bool):
        return value
    for kind in (str, int, float):
        if isinstance(value, kind):
            return kind(value) if kind is not str else str.__str__(value)
    if isinstance(value, Mapping):
        return {_plain(key, what): _plain(item, what) for key, item in value.items()}
    if isinstance(value, list | tuple):
        return (list if isinstance(value, list) else tuple)(_plain(item, what) for item in value)
    raise TypeError(f"{what} has a {type(value).__name__}, which JSON cannot express: {value!r:.80}")


CLASS: Final = "Raft"
SNAPSHOT: Final = "snapshot"  # a method that a class may have
METHODS: Final = ("receive", "timeout", "request")
GUIDE: Final = "'raftsim guide write-your-own-raft' shows how to judge a Raft that you already have"


class BadImplementation(Exception):
    """The file or its class cannot be used. The message says why."""


@dataclass(frozen=True)
class Implementation:
    """`make(node, saved)` starts a server. `facts`: those that `reader` finds in its object after the first start.

    `unused`: 1 if the first element of its log is none, as in logs that begin with index 0. `first_index`: as it is
    before any snapshot. `hides_first_index`: it has no such attribute.
    `file` is the path of its source, or "". `limit_s`: the seconds that a call may take; 0: no limit here.
    `is_lab`: it is a solution of the MIT lab.
    """

    make: Callable[[Node, Any], Raft]
    reader: FactReader
    facts: frozenset[str]
    unused: int
    numbering: Numbering
    first_index: int
    hides_first_index: bool
    file: str
    limit_s: int
    is_lab: bool = False

    def has_code_in(self, path: str) -> bool:
        """Whether this file is the user's: the source, or one that lies beside it."""
        return bool(self.file) and os.path.dirname(path) == os.path.dirname(self.file)


def load(source: str) -> Implementation:
    """The class in `source`, a path such as `my_raft.py` or `my_raft.py:Other`. Raises BadImplementation."""
    path, name = source, CLASS
    if not Path(path).is_file() and ":" in source:
        path, _, name = source.rpartition(":")
    if not Path(path).is_file():
        raise BadImplementation(f"{path}: there is no such file")
    file = str(Path(path).resolve())  # as tracebacks name it
    module = _module(file)
    made = getattr(module, name, None)
    if not isinstance(made, type):
        classes = [key for key, value in vars(module).items() if isinstance(value, type) and not _missing(value)]
        hint = f"it has {', '.join(classes)}: raftsim test {path}:{classes[0]}" if classes else GUIDE
        raise BadImplementation(f"{path}: there is no class {name}; {hint}")
    if missing := _missing(made):
        raise BadImplementation(f"{path}: the class {name} has no method {', '.join(missing)}; {GUIDE}")
    return implementation(made, vars(module), file)


def load_program(command: str) -> Implementation:
    """The program that this command line starts, such as `node raft.js`. Raises BadImplementation."""
    if system.IS_WINDOWS:  # it cannot wait for several pipes
        raise BadImplementation(f"{command}: {system.NEEDS_UNIX}")
    try:
        programs = Programs(shlex.split(command))
    except ValueError as error:
        raise BadImplementation(f"{command}: {error}") from None
    return implementation(programs.start, limit_s=0)  # its process has limits of its own


def implementation(
    make: Callable[[Node, Any], Raft],
    constants: Mapping[str, Any] | None = None,
    file: str = "",
    limit_s: int = CALL_S,
) -> Implementation:
    """Start one server to see its facts. Raises BadImplementation if that fails."""
    try:
        with redirect_stdout(StringIO()), CallLimit(limit_s) as limit:
            limit.begin()
            raft = make(Node("n1", ("n2", "n3"), Random(0)), None)
            limit.end()
    except (Exception, CallTooLong) as error:  # noqa: BLE001 - the user's code may raise anything
        raise BadImplementation(own_traceback(error, file)) from None
    reader = FactReader(constants or {})
    shown = reader.read(raft)
    values = {TERM: shown.term, ROLE: shown.role, COMMIT: shown.commit, LOG: shown.log}
    facts = {fact for fact, value in values.items() if value is not None} | (present(raft) & {VOTE})
    if callable(getattr(raft, SNAPSHOT, None)):
        facts.add(SNAPSHOT)
    unused = int(shown.log is not None and len(shown.log) == 1)
    return Implementation(
        make,
        reader,
        frozenset(facts),
        unused=unused,
        numbering=Numbering(1, 1) if shown.commit == -1 else Numbering(),
        first_index=1 - unused if shown.first_index is None else shown.first_index,
        hides_first_index=shown.first_index is None,
        file=file,
        limit_s=limit_s,
    )


def own_traceback(error: BaseException, file: str) -> str:
    """The traceback of an exception, from the first to the last line of the user's code.

    Of a program: the reason, and what it wrote to standard error.
    """
    if isinstance(error, ProgramFailed):
        return f"{error}\n{error.printed}".rstrip()
    frames = traceback.extract_tb(error.__traceback__)
    first = next((place for place, frame in enumerate(frames) if frame.filename == file), len(frames))
    while len(frames) > first + 1 and frames[-1].filename.startswith(PACKAGE):
        frames.pop()
    lines = ["Traceback (most recent call last):\n"] * (first < len(frames)) + traceback.format_list(frames[first:])
    *more, last = traceback.format_exception_only(error)
    return "".join([*lines, *more, last.removeprefix(f"{type(error).__module__}.")]).rstrip()


def in_words(error: BaseException, call: str) -> str:
    """What went wrong in a call of an implementation, on one line."""
    if isinstance(error, CallTooLong):
        return f"{call}: {error}"
    return str(error) if isinstance(error, ProgramFailed) else f"{type(error).__name__}: {error}"


def _missing(made: type) -> list[str]:
    return [method for method in METHODS if not callable(getattr(made, method, None))]


def _module(path: str) -> ModuleType:
    """The module in this file. Its folder can be imported from, as if Python ran the file."""
    file = Path(path)
    spec = spec_from_file_location(f"{file.stem}_under_test", path)
    if spec is None or spec.loader is None:
        raise BadImplementation(f"{file.name}: not a Python file; -exec tests a program in any language")
    folder = str(file.parent)
    if folder not in sys.path:
        sys.path.insert(0, folder)
    module = module_from_spec(spec)
    sys.modules[spec.name] = module
    try:
        with CallLimit() as limit:
            limit.begin()
            spec.loader.exec_module(module)
            limit.end()
    except (Exception, SystemExit, CallTooLong) as error:  # noqa: BLE001 - as above
        raise BadImplementation(own_traceback(error, path)) from None
    return module


# The rules that an implementation is checked for, and the facts that each of them needs.

SERVICE: Final = "service"


class ApplyOrder:
    """Each server applies all entries, in order. After a start it begins again: its state machine is empty."""

    name: ClassVar[str] = "apply order"
    says: ClassVar[str] = "a server applies index 1 first after each start, then each next one"

    def __init__(self, _: ExpectedState) -> None: ...

    def on_apply(self, node: ExpectedServer, applied: Any) -> str | None:
        index, _ = applied
        if index == node.applied + 1:
            return HELD
        if not node.applied:
            return f"{node.name} applied index {index} first after its start; its state machine is empty, so 1 is due"
        return f"{node.name} applied index {index} after index {node.applied}; all entries are applied, also empty ones"


class TermsRise:
    """The part of `Ordering` that needs the term alone."""

    name: ClassVar[str] = "terms rise"
    says: ClassVar[str] = "the term of a server never falls"

    def __init__(self, _: ExpectedState) -> None: ...

    def on_role(self, node: ExpectedServer, role: Any) -> str | None:
        if role.term < node.term:
            return f"{node.name} went back from term {node.term} to {role.term}"
        return HELD


class Rule(NamedTuple):
    """An invariant and the facts that it needs."""

    invariant: type[Any]
    facts: frozenset[str]


MESSAGES: Final = "messages"
_LOG: Final = frozenset({TERM, ROLE, LOG, COMMIT})
_ALL: Final = _LOG | {VOTE, MESSAGES}
RULES: Final = (
    Rule(ApplyOrder, frozenset()),
    Rule(logs.StateMachineSafety, frozenset()),
    Rule(Durability, frozenset()),
    Rule(NoException, frozenset()),
    Rule(ElectionSafety, frozenset({TERM, ROLE})),
    Rule(TermsRise, frozenset({TERM, ROLE})),
    Rule(OneVotePerTerm, frozenset({TERM, VOTE})),
    Rule(logs.LeaderAppendOnly, _LOG),
    Rule(logs.LogMatching, _LOG),
    Rule(LeaderCompleteness, _LOG),
    Rule(CommitQuorum, _LOG),
    Rule(CommittedIsDurable, _LOG),
    Rule(CommittedImmutable, _LOG),
    Rule(logs.Ordering, _LOG),
    Rule(logs.SnapshotsCommitted, _LOG | {SNAPSHOT}),
    Rule(logs.EqualSnapshots, frozenset({SNAPSHOT})),
    Rule(VotersOnly, frozenset({TERM, ROLE, VOTE, MESSAGES})),
    Rule(UpToDateVotes, _ALL),
    Rule(DurableBeforeSend, _ALL),
    Rule(MessageSanity, _ALL),
)
SAYS: Final[Mapping[str, str]] = {
    **HISTORY_RULES,
    **{rule.invariant.name: rule.invariant.says for rule in RULES},
    SERVICE: "when all faults are over, a leader is elected and requests are answered",
}
# What enables a rule, in the order in which an implementation usually gets it
ENABLED_BY: Final[Mapping[str, str]] = {
    TERM: "the attribute currentTerm",
    ROLE: "the attribute role ('follower', 'candidate' or 'leader')",
    VOTE: "the attribute votedFor",
    LOG: "the attribute log, a list of (term, command), and with snapshots first_index",
    COMMIT: "the attribute commitIndex",
    MESSAGES: "messages with the names and all keys of Figure 2 of the paper, such as"
    " {'type': 'RequestVoteReply', 'term': 3, 'voteGranted': True}",
    SNAPSHOT: "the method snapshot(index, state)",
}

ENABLED_BY_PROGRAMS: Final[Mapping[str, str]] = {
    TERM: '"term" in "state"',
    ROLE: '"role" in "state" ("follower", "candidate" or "leader")',
    VOTE: '"vote" in "state"',
    LOG: '"log" in "state"',
    COMMIT: '"commit" in "state"',
    MESSAGES: "messages with the names and all keys of Figure 2 of the paper, such as"
    ' {"type":"RequestVoteReply","term":3,"voteGranted":true}',
    SNAPSHOT: '"snapshots":true in the answer to "start"',
}

ENABLED_BY_LABS: Final[Mapping[str, str]] = {
    TERM: "GetState",
    ROLE: "GetState",
    VOTE: "the field votedFor",
    LOG: "a log that is a slice of structs with a term and a command, and has only the commands of Start",
    COMMIT: "the field commitIndex",
    MESSAGES: "the fields of Figure 2 of the paper in the arguments and replies of RPCs",
    SNAPSHOT: "a method Snapshot that shortens the log",
}


class Unchecked(NamedTuple):
    """Rules that had nothing to check, and the facts that they lack; none if the runs had no case for them."""

    rules: tuple[str, ...]
    lacks: tuple[str, ...]


def invariants(facts: Collection[str]) -> list[type[Any]]:
    """The invariants that can be checked with these facts. Those about snapshots are idle without any."""
    return [rule.invariant for rule in RULES if rule.facts <= {*facts, SNAPSHOT}]


def unchecked(facts: Collection[str], judged: Collection[str]) -> list[Unchecked]:
    """The rules that are not among the `judged` ones, by the facts that they lack: the facts in order."""
    groups: dict[tuple[str, ...], list[str]] = {}
    for invariant, needed in RULES:
        if invariant.name not in judged:
            lacks = tuple(fact for fact in ENABLED_BY if fact in needed - {*facts})
            groups.setdefault(lacks, []).append(invariant.name)
    return [Unchecked((*rules,), lacks) for lacks, rules in groups.items()]
