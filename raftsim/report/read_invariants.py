"""Count how often a trace exercised each invariant, and find the causes of a violation."""

from collections import Counter
from collections.abc import Container
from typing import Any

from raftsim.check.all_checkers import INVARIANTS, MESSAGES, Checkers
from raftsim.check.violation import Violation as CheckerViolation
from raftsim.report.report_model import Cause, Invariant, Violation
from raftsim.trace.cause_chain import Chain, read_records
from raftsim.trace.events import SEND
from raftsim.trace.record import Record
from raftsim.trace.sentences import sentence
from raftsim.trace.server_names import Names

MAX_CAUSES = 40


class Evidence:
    """Collects invariant results from a trace. `violation` is the run's first violation, if any."""

    def __init__(self, violation: CheckerViolation | None) -> None:
        self._first = violation
        self._checks: Counter[str] = Counter()  # keyed by checker method name
        self._chain = Chain()
        self._events_checked = 0
        self._event = 0

    def note(self, record: Record) -> None:
        self._chain.note(record)
        if record.kind == SEND:
            self._checks[f"on_send_{MESSAGES.get(record.fields['type'], '')}"] += 1
        self._checks[f"on_{record.kind}"] += 1
        if record.kind in Checkers.kinds:
            self._events_checked += 1
            if self._first is not None and self._events_checked == self._first.shown:
                self._event = record.seq

    def result(self, path: str, names: Names, judged: Container[str]) -> tuple[Invariant, ...]:
        """Return the result for each invariant.

        The trace at `path` is read again to look up causes. `judged` holds the names of the invariants that were
        exercised.
        """
        first = self._first
        violation = None
        if first is not None:
            causes = self._causes(path, names) if self._event else ()
            violation = Violation(first.time, self._event, first.sentence, causes)
        return tuple(
            Invariant(
                invariant.name,
                invariant.description,
                self._check_count(invariant) if invariant.name in judged else 0,
                violation if first is not None and first.invariant == invariant.name else None,
            )
            for invariant in INVARIANTS
        )

    def _check_count(self, invariant: type[Any]) -> int:
        return sum(count for method, count in self._checks.items() if hasattr(invariant, method))

    def _causes(self, path: str, names: Names) -> tuple[Cause, ...]:
        chain = self._chain.back_from(self._event)[:MAX_CAUSES]
        records = read_records(path, set(chain))
        return tuple(Cause(records[seq].time, seq, sentence(records[seq], names)) for seq in chain)
