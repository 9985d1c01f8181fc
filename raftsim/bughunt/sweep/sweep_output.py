"""The files of a sweep: its state, with which another one goes on, and its results as JSON."""

from __future__ import annotations

import json
import re
import xml.etree.ElementTree as ET
from collections.abc import Sequence
from pathlib import Path
from typing import Any, Final, NamedTuple

from raftsim import __version__
from raftsim.bughunt.sweep.seed_result import BLOCKED, FAILED, VACUOUS, Result, Tally
from raftsim.bughunt.sweep.subjects import Subject

# Results as a JUnit XML file, which CI servers read.

FAILURE: Final = "failure"
ERROR: Final = "error"
SKIPPED: Final = "skipped"
_NO_XML: Final = re.compile("[^\t\n\r\u0020-\ud7ff\ue000-\ufffd\U00010000-\U0010ffff]")


class Case(NamedTuple):
    """One run. `kind`: FAILURE, ERROR, SKIPPED, or empty for a pass. The last three fields give the reason."""

    group: str
    name: str
    kind: str = ""
    judge: str = ""
    message: str = ""
    text: str = ""


def document(name: str, cases: Sequence[Case], wall_s: float) -> str:
    """The whole file."""
    kinds = [case.kind for case in cases]
    totals = {"tests": str(len(cases)), "failures": str(kinds.count(FAILURE)), "errors": str(kinds.count(ERROR))}
    if SKIPPED in kinds:
        totals["skipped"] = str(kinds.count(SKIPPED))
    suite = ET.Element("testsuite", {"name": name, **totals, "time": f"{wall_s:.3f}"})
    for case in cases:
        element = ET.SubElement(suite, "testcase", {"classname": case.group, "name": case.name})
        if case.kind:
            why = {"type": _printable(case.judge), "message": _printable(case.message)}
            ET.SubElement(element, case.kind, why).text = _printable(case.text)
    suites = ET.Element("testsuites")
    suites.append(suite)
    ET.indent(suites)
    return '<?xml version="1.0" encoding="utf-8"?>\n' + ET.tostring(suites, encoding="unicode") + "\n"


def _printable(text: str) -> str:
    """The text without characters that XML does not allow."""
    return _NO_XML.sub("�", text)


# How far a sweep has come, in a small file, so that it can go on later; and the results worth keeping beside it.

STATE_SCHEMA: Final = "raftsim.sweep-state/1"
FILE: Final = "state.json"
MAX_BYTES: Final = 64 << 20  # a larger file is no state file


class BadState(Exception):
    """There is no state to resume from. The message says why, in one line."""


class Folder:
    """The folder in which a sweep of `subject` over `seeds` keeps its files. Methods raise OSError."""

    def __init__(self, path: Path, subject: Subject, seeds: range) -> None:
        self.path = path
        identity = {"version": __version__, "seeds": [seeds.start, seeds.stop - 1], **subject.identity()}
        self._identity: dict[str, Any] = identity

    def begin(self) -> None:
        """Make the folder, and delete the results of an earlier sweep from it."""
        self.path.mkdir(parents=True, exist_ok=True)
        for old in self.path.glob("seed-*.json"):
            old.unlink()

    def save(self, tally: Tally) -> None:
        """Replace the state file atomically."""
        fresh = self.path / f"{FILE}.new"
        fresh.write_text(json.dumps({"schema": STATE_SCHEMA, "sweep": self._identity, "tally": tally.plain()}), "utf-8")
        fresh.replace(self.path / FILE)

    def load(self) -> Tally:
        """The saved state. Raises BadState if it is missing, damaged, or of another sweep."""
        file = self.path / FILE
        try:
            if file.stat().st_size > MAX_BYTES:
                raise BadState(f"{file}: larger than {MAX_BYTES >> 20} MiB")
            saved = json.loads(file.read_text("utf-8"))
            sweep, schema = saved["sweep"], saved["schema"]
            tally = Tally.from_plain(saved["tally"])
        except FileNotFoundError:
            raise BadState(f"{file}: there is no such file, so there is nothing to resume") from None
        except (ValueError, KeyError, TypeError, AttributeError):
            raise BadState(f"{file}: not the state of a sweep") from None
        if schema != STATE_SCHEMA:
            raise BadState(f"{file}: written by another version of raftsim")
        if differing := sorted(key for key in {*sweep, *self._identity} if sweep.get(key) != self._identity.get(key)):
            raise BadState(f"{file}: the state of another sweep, which differs in: {', '.join(differing)}")
        return tally

    def keep(self, result: Result) -> None:
        """Write a result to a file of its own."""
        (self.path / f"seed-{result.seed}.json").write_text(json.dumps(result.plain(), indent=2) + "\n", "utf-8")


# The result of a whole sweep as JSON and as JUnit XML.

SCHEMA: Final = "raftsim.sweep/1"


def plain(subject: Subject, seeds: range, tally: Tally, wall_s: float) -> dict[str, Any]:
    """The result for `-json`."""
    return {
        "schema": SCHEMA,
        "subject": subject.name,
        "seeds": [seeds.start, seeds.stop - 1],
        "done": len(tally.done),
        "passed": tally.passed,
        "failed": tally.count(FAILED),
        "vacuous": tally.count(VACUOUS),
        "blocked": tally.count(BLOCKED),
        "blocked_seeds": tally.blocked_seeds(),
        "failures": [
            {
                "signature": name,
                "verdict": group.verdict,
                "judge": group.judge,
                "text": group.text,
                "count": len(group.seeds),
                "first_seed": min(group.seeds),
                "replay": subject.replay(min(group.seeds)),
            }
            for name, group in tally.ordered()
        ],
        "seen": {fact: {"seeds": count, "first_seed": first} for fact, (count, first) in sorted(tally.seen.items())},
        "never_seen": never_seen(subject, tally),
        "events": tally.events,
        "virtual_s": round(tally.virtual_s, 6),
        "work_s": round(tally.work_s, 3),
        "wall_s": round(wall_s, 3),
    }


def junit(subject: Subject, tally: Tally, wall_s: float) -> str:
    """One test case for each seed that was run; a vacuous run is an error, and a blocked one is skipped."""
    group_of = {seed: (name, group) for name, group in tally.groups.items() for seed in group.seeds}
    cases = []
    for seed in sorted(tally.done):
        case = Case(subject.name, f"seed {seed}")
        if seed in group_of:
            name, group = group_of[seed]
            kind = {FAILED: FAILURE, BLOCKED: SKIPPED}.get(group.verdict, ERROR)
            case = case._replace(
                kind=kind, judge=group.judge, message=name, text=f"{group.text}\nReplay: {subject.replay(seed)}"
            )
        cases.append(case)
    return document(f"raftsim sweep {subject.name}", cases, wall_s)


def never_seen(subject: Subject, tally: Tally) -> list[str]:
    """The rare events that happened with no seed."""
    return [fact for fact in subject.facts if fact not in tally.seen]
