"""Probe an implementation with fault-free runs to check its determinism, its indexing, and the facts it exposes."""

import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from datetime import datetime
from functools import lru_cache
from pathlib import Path
from types import FrameType
from typing import Any, Final

from raftsim.check.server_errors import NoException
from raftsim.grader.invariants.rules import ALL_LIVENESS, MESSAGES, STABLE_LEADERSHIP
from raftsim.grader.lab import LabServer
from raftsim.grader.libraries.loading import load_library
from raftsim.grader.libraries.pinned import PinnedLibrary
from raftsim.grader.loading.contract import SNAPSHOT, unpacked
from raftsim.grader.loading.implementation import BadImplementation, Implementation, implementation, load, load_program
from raftsim.grader.loading.message_forms import HIDDEN
from raftsim.grader.loading.program import Programs
from raftsim.grader.loading.state_facts import LOG, VOTE, Numbering
from raftsim.grader.simulating.faults import Plan
from raftsim.grader.simulating.run import REPLICATION, SNAPSHOTS, Options, Run
from raftsim.grader.simulating.state_events import UnreadableLog
from raftsim.trace.events import SEND, Event

_CLOCKS: Final = {time.time, time.monotonic, time.perf_counter, time.sleep, datetime.now}
_NUMBERINGS: Final = (Numbering(), *(Numbering(1, commit, apply) for apply in (0, 1) for commit in (1, 0)))
NONDETERMINISTIC: Final = {  # keyed by `is_lab`
    False: (
        "this implementation isn't deterministic. Use node.now and node.random instead of any other clock or random "
        "numbers, don't use threads, and keep all state inside your Raft object."
    ),
    True: "this solution isn't deterministic. Don't read any files or use the network.",
}


@lru_cache(maxsize=4)
def load_and_probe(
    source: str, is_program: bool, lab: tuple[str, ...], library: PinnedLibrary | None = None
) -> Implementation:
    """Load the implementation and detect the facts that only a run can reveal, such as its log and message formats.

    The result is cached in each process. If a fault-free run violates an invariant but passes under a different index
    numbering, that numbering is used.

    Raises BadImplementation if the source can't be loaded, or if repeating a run produces different events.
    """
    if library:
        user = load_library(library)
    elif lab:
        user = _load_lab(source, lab)
    elif is_program:
        user = load_program(source)
    else:
        user = load(source)
    trial = replace(user, facts=user.facts | {MESSAGES})
    with _no_real_clock(user):
        first = _Trial(trial)
    if first.events != _Trial(trial).events:
        raise BadImplementation(f"{source}: {NONDETERMINISTIC[user.is_lab]}")
    while trial.facts & first.unreadable:
        trial = replace(trial, facts=trial.facts - first.unreadable)
        first = _Trial(trial)
    if first.violates_invariant:
        for numbering in (*_NUMBERINGS, Numbering(nothing=-1), Numbering(last_index=-1)):
            renumbered = replace(trial, numbering=numbering)
            other = _Trial(renumbered)
            if not other.violates_invariant:
                trial = renumbered
                first = other
                break
    facts = _confirmed_facts(trial, first)
    saves_state = any(host.saved is not None for host in first.hosts)
    return replace(trial, facts=facts, missing_fields=first.missing_fields, saves_state=saves_state)


def _load_lab(source: str, command: tuple[str, ...]) -> Implementation:
    file = str(Path(source, "raft.go").resolve())
    try:
        return replace(implementation(Programs(command, LabServer).start, file=file, limit_s=0), is_lab=True)
    except BadImplementation as error:
        cause = str(error).removeprefix('during the "start" call: ')
        raise BadImplementation(f"{source}: the solution crashed as soon as it started:\n{cause}") from None


def _confirmed_facts(user: Implementation, first: _Trial) -> frozenset[str]:
    """Return the facts that the checkers can rely on, given the fault-free run `first`."""
    facts = user.facts - {MESSAGES}
    if (
        SNAPSHOT in facts
        and user.hides_first_index
        and not first.violates_invariant
        and _Trial(user, SNAPSHOTS).violates_invariant
    ):
        facts -= {LOG}  # the log is compacted, but there's no way to tell where it starts
    if user.is_lab and SNAPSHOT in facts:
        with_snapshots = _Trial(user, SNAPSHOTS)
        if not with_snapshots.violation:
            saves = [unpacked(host.saved) for host in with_snapshots.hosts if host.saved]
            if all(save.get("first_index", 1) == 1 and not save["persister"]["Snapshot"] for save in saves):
                facts -= {SNAPSHOT}  # the solution hasn't implemented the lab's Snapshot stub yet
    sent = {subject for _, _, kind, subject in first.events if kind == SEND}
    if "Vote" in sent and ("VoteReply" in sent or "CustomMessage" not in sent):
        facts |= {MESSAGES}
    elif user.is_lab and "Vote" not in sent:
        facts -= {VOTE}  # a lab solution's votes are inferred from its RPCs
    return facts


class _Trial:
    """A fault-free run. It records the events, with the class name of each subject, and any unreadable facts."""

    def __init__(self, user: Implementation, only: str = "") -> None:
        events: list[Event] = []
        only = only or (REPLICATION if user.is_lab else "")  # solutions don't persist anything before part 3C
        run = Run(user, seed=0, options=Options(only=only), plan=Plan(()), observers=[events.append])
        self.unreadable: set[str] = set()
        try:
            violation = run.simulate().violation
        except UnreadableLog:
            violation = None
            self.unreadable.add(LOG)
        self.events = [(event.time, event.node, event.kind, type(event.subject).__name__) for event in events]
        self.violation = violation
        self.hosts = run.world.hosts.values()
        envelopes = [unpacked(data)[HIDDEN] for _, data in run.cluster.payloads.values()] if user.is_lab else []
        self.missing_fields = (*sorted({envelope["Missing"] for envelope in envelopes} - {""}),)
        if any(user.reader.votes_by_number(host.node) for host in self.hosts):
            self.unreadable.add(VOTE)
        unrelated_to_indexes = (*ALL_LIVENESS, STABLE_LEADERSHIP, NoException.name)
        self.violates_invariant = violation is not None and violation.invariant not in unrelated_to_indexes


class _RealClockUsed(BaseException):
    """Raised to abort a run when the user's code uses a real clock, since the call could block for a long time."""


@contextmanager
def _no_real_clock(user: Implementation) -> Iterator[None]:
    """Raise BadImplementation on exit if the user's code used a real clock inside the block."""
    calls: list[str] = []

    def watch(frame: FrameType, event: str, function: Any) -> None:
        """Inspect every call in the run, including calls to functions that were imported by name."""
        if event == "c_call" and not calls and function in _CLOCKS and user.has_code_in(frame.f_code.co_filename):
            calls.append(f"{Path(frame.f_code.co_filename).name}:{frame.f_lineno} calls {function.__qualname__}()")
            raise _RealClockUsed

    previous_profiler = sys.getprofile()
    sys.setprofile(watch)
    try:
        yield
    finally:
        sys.setprofile(previous_profiler)
        if calls:
            hint = "Your code runs in virtual time, so use node.now and node.set_timer instead."
            raise BadImplementation(f"{calls[0]}. {hint}") from None
