"""Scenario steps for each way that a membership change can end. n2 is the leader when the change starts."""

from pathlib import Path

from raftsim.scenario.language.load import parse
from raftsim.scenario.record_replay import run_traced
from raftsim.trace.file import TraceReader
from raftsim.trace.membership_changes import MembershipChanges
from raftsim.trace.server_names import Names

_STALL = "disk: {node: n3, stall: forever}"
_START_REMOVAL = "{attempt: {remove: n1}, wait: false}"
_STEPS = {
    "committed": ["crash: n1", "remove: n1"],
    "leader": ["{remove: n2, via: n1}"],
    "refused": ["crash: n3", "{attempt: {remove: n1}, within: 20s}"],
    "rolled back": [_STALL, "attempt: {remove: n1}"],
    "discarded": [  # The leader is isolated while its entry is on the way.
        *("link: {from: n2, to: [n1, n3], delay: 100ms}", _START_REMOVAL, "run: 150ms"),
        "isolate: n2",
    ],
    "inherited": [_STALL, _START_REMOVAL, "run: 200ms", "crash: n2", "disk: {node: n3, repair: true}", "restart: n2"],
    "returned": ["{attempt: {transfer: n3}, wait: false}", "{remove: n1, via: n3}"],  # n3 forwards it, and then leads.
    "joint": ["change: {n1: remove, n3: non-voter}"],
    "added": ["join: 1"],
}


def steps(ending: str) -> str:
    return "".join(f"  - {step}\n" for step in ("transfer: n2", "run: 1s", *_STEPS[ending], "run: 4s"))


def record(path: Path, ending: str) -> Path:
    run_traced(parse(f"name: change\nsteps:\n{steps(ending)}", "change.yaml"), 1, lambda _: None, str(path))
    return path


def sentences(path: Path) -> list[str]:
    """Describe the milestones in a trace."""
    changes = MembershipChanges()
    with TraceReader(str(path)) as trace:
        names = Names(trace.header.servers)
        for event in names.learning(trace):
            changes.note(event)
    return [milestone.sentence(names) for milestone in changes.milestones]
