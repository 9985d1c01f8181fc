"""Adds up the examples' evidence for as long as a test runs. Hypothesis has no hook for the end of a test."""

import sys
from collections import defaultdict
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from contextvars import ContextVar
from typing import Final

from raftsim.base.vacuous_warning import warn_vacuous
from raftsim.testing.evidence import Evidence, Location


class Totals:
    """`summaries` has the lines for each property that passed, once the test has ended."""

    def __init__(self) -> None:
        self.summaries: list[tuple[str, ...]] = []
        self.tiers: set[str] = set()  # in which those properties ran
        self.evidence: defaultdict[str, Evidence] = defaultdict(Evidence)  # by class name, or "" for `@given`
        self.failed: set[str] = set()  # A test may expect the failure, and shrinking skews the counts.
        self.cleanup = ExitStack()  # for steps that a test runs without Hypothesis, which may never reach `teardown`


_current: Final[ContextVar[Totals | None]] = ContextVar("totals", default=None)


def current() -> Totals | None:
    return _current.get()


def add_note(note: str) -> None:
    """Show a note about a simulation that isn't a property test's example."""
    if (totals := _current.get()) is None:
        sys.stderr.write(f"raftsim: {note}\n")
    elif (f"note: {note}",) not in totals.summaries:
        totals.summaries.append((f"note: {note}",))


def add_example(name: str, evidence: Evidence) -> None:
    if totals := _current.get():
        totals.evidence[name].merge(evidence)


def add_failure(name: str) -> None:
    if totals := _current.get():
        totals.failed.add(name)


@contextmanager
def collecting(location: Location | None = None) -> Iterator[Totals]:
    """Collect evidence in a block, and then warn about its gaps. An outer block also gets the summaries.

    `location` is where the test is defined, which is the caller by default.
    """
    caller = sys._getframe(2)
    location = location or (caller.f_code.co_filename, caller.f_lineno)
    outer, totals = _current.get(), Totals()
    token = _current.set(totals)
    try:
        with totals.cleanup:
            yield totals
    finally:
        _current.reset(token)
    for name, evidence in totals.evidence.items():
        if name not in totals.failed:
            totals.summaries.append(evidence.summary())
            totals.tiers |= evidence.tiers
            for gap in evidence.gaps():
                where = evidence.locations.get(gap.source) or evidence.locations.get("") or location
                message = f"{name}: {gap.message}" if name else gap.message
                warn_vacuous(message, where, is_wrong_pass=gap.is_skipped_check)
    if outer is not None:
        outer.summaries += totals.summaries
        outer.tiers |= totals.tiers
