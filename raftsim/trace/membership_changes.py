"""Find the milestones of each membership change in a trace: its request, its entries, their fate, and the response.

`MEMBERSHIP_WORDS` in `membership_words.py` describes them. The web UI finds the same ones in `membership_changes.js`.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Final, NamedTuple

from raftsim.trace import events
from raftsim.trace.event_json import compact
from raftsim.trace.record import Record
from raftsim.trace.sentences import phrase, printable
from raftsim.trace.server_names import Names

Config = Mapping[str, Any]  # as a trace stores it
Step = tuple[str, str]  # a key of the "step" table, and a server's ID or address

_TRANSITIONS: Final = {
    ("", "learner"): "add",
    ("", "voter"): "add",
    ("learner", "voter"): "promote",
    ("voter", "learner"): "demote",
    ("learner", ""): "remove",
    ("voter", ""): "remove",
}
_REQUESTED_OPS: Final = {"remove": "remove", "voter": "promote", "learner": "non-voter", "move": "move"}


class Milestone(NamedTuple):
    """An event in a membership change. `kind` is a key of the "milestone" table, and `values` fill in its template."""

    record: Record
    kind: str
    values: Mapping[str, Any]

    def sentence(self, names: Names) -> str:
        return printable(f"{self.record.node} {phrase('milestone', self.kind, self.values, names)}")


@dataclass(frozen=True, slots=True)
class _Entry:
    """A configuration entry. `before` is the configuration that was in effect before the whole change."""

    index: int
    term: int
    stage: str  # a key of the "entry" table
    steps: list[Step]
    before: Config
    config: Config

    def values(self) -> dict[str, Any]:
        quorums = {"before": len(self.before["voters"]), "after": len(self.config["voters"])}
        return {"index": self.index, "stage": self.stage, "steps": self.steps, "voters": quorums}


class MembershipChanges:
    """Collects `milestones`. Call `note` with every event, in order."""

    def __init__(self) -> None:
        self.milestones: list[Milestone] = []
        self._configs: dict[str, Mapping[str, Any]] = {}  # each server's last ConfigChanged
        self._commits: dict[str, int] = {}
        self._leader_terms: dict[str, int] = {}
        self._entries: dict[str, _Entry] = {}  # keyed by their ConfigChanged, as JSON
        self._undecided: list[_Entry] = []
        self._requests: dict[tuple[str, int], list[Step]] = {}  # keyed by server and request number

    def note(self, record: Record) -> None:
        node, fields = record.node, record.fields
        match record.kind:
            case events.ROLE if fields["role"] == "leader":
                self._leader_terms[node] = fields["term"]
            case events.ROLE:
                self._leader_terms.pop(node, None)
            case events.START | events.CRASH:
                self._leader_terms.pop(node, None)
                self._requests = {key: steps for key, steps in self._requests.items() if key[0] != node}
            case events.CONFIG:
                previous = self._configs.get(node)
                self._configs[node] = fields
                # Some libraries only adopt a configuration after it commits.
                is_proposal = node in self._leader_terms and fields["index"] > self._commits.get(node, 0)
                if is_proposal and previous and fields["index"] > previous["index"]:
                    self._propose(record, previous)
            case events.COMMIT:
                self._commits[node] = fields["index"]
                if self._undecided and fields["role"] == "leader" and node in self._configs:
                    self._commit(record)
            case events.REQUEST if record.cause is None and (steps := _requested_steps(fields[1])):
                self._requests[node, fields[0]] = steps
                self.milestones.append(Milestone(record, "request", {"steps": steps}))
            case events.OUTCOME if steps := self._requests.pop((node, fields[0]), []):
                self.milestones.append(Milestone(record, "response", {"steps": steps, "outcome": fields[1]}))

    def _propose(self, record: Record, previous: Mapping[str, Any]) -> None:
        config, before = record.fields["config"], previous["config"]
        parent = self._entries.get(compact(previous))
        stage, steps = "joint" if config["outgoing"] else "single", _steps_between(before, config)
        is_open = True
        if parent and parent.index > self._commits.get(record.node, 0) and config == parent.before:
            is_open = parent in self._undecided  # A deposed leader can roll back after its successor has decided.
            self._undecided = [other for other in self._undecided if other is not parent]
            stage, steps, before = "rollback", parent.steps, parent.before
        elif parent and parent.stage == "joint":
            stage, steps, before = "final", parent.steps, parent.before
        if steps:
            entry = _Entry(record.fields["index"], self._leader_terms[record.node], stage, steps, before, config)
            self._entries[compact(record.fields)] = entry
            if is_open:
                self._undecided.append(entry)
            self.milestones.append(Milestone(record, "proposal", entry.values()))

    def _commit(self, record: Record) -> None:
        """Decide the open entries. A new leader's first commit covers its whole log, and rules out all others."""
        active = self._configs[record.node]
        entry = self._entries.get(compact(active))
        replaced = [other for other in self._undecided if other is not entry and other.term < record.fields["term"]]
        # An entry outlives its rollback if the next leader has only the entry.
        is_revived = entry and any(other.stage == "rollback" and other.steps is entry.steps for other in replaced)
        for other in replaced:
            self._undecided.remove(other)
            if not (entry and other.steps is entry.steps) and (entry or active["index"] < other.index):
                self.milestones.append(Milestone(record, "discard", other.values()))
        if entry and entry.index <= record.fields["index"] and (is_revived or entry in self._undecided):
            self._undecided = [other for other in self._undecided if other is not entry]
            self.milestones.append(Milestone(record, "commit", entry.values()))


def _steps_between(before: Config, after: Config) -> list[Step]:
    old, new = ({server["id"]: server["address"] for server in config["servers"]} for config in (before, after))
    steps = []
    for id in old | new:
        if op := _TRANSITIONS.get((_suffrage(before, id), _suffrage(after, id))):
            steps.append((op, id))
        elif id in old and id in new and old[id] != new[id]:
            steps.append(("move", id))
    return steps


def _suffrage(config: Config, id: str) -> str:
    """Return what a server is once `config` is no longer joint."""
    if id in config["voters"]:
        return "voter"
    demoted = config.get("learners_next")
    return "learner" if id in config["learners"] or (isinstance(demoted, list) and id in demoted) else ""


def _requested_steps(request: Mapping[str, Any]) -> list[Step]:
    """Return the steps that an operator requests. The trace's schema doesn't cover these fields."""
    match request:
        case {"type": "RemovePeer", "id": str(server)} | {"type": "RemovePeer", "address": str(server)}:
            return [("remove", server)]
        case {"type": "ChangeMembership", "changes": list(changes)} if not request.get("rule"):
            steps = []
            for change in changes:
                match change:
                    case [str(op), str(id), str(address)] if op in _REQUESTED_OPS:
                        steps.append((_REQUESTED_OPS[op], id or address))
            return steps
    return []
