"""Extract the cluster's configuration history from a trace."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from raftsim.report.report_model import ChangeResult, Configuration
from raftsim.trace.event_json import compact
from raftsim.trace.events import COMMIT, CONFIG
from raftsim.trace.membership_changes import MembershipChanges, Milestone
from raftsim.trace.record import Record
from raftsim.trace.sentences import phrase, printable, steps_text
from raftsim.trace.server_names import Names

Key = tuple[int, str]  # two leaders may write different configurations at the same index


class Configurations:
    def __init__(self) -> None:
        self._configurations: dict[Key, Configuration] = {}
        self._active: dict[str, Key] = {}
        self._changes = MembershipChanges()

    def note(self, record: Record) -> None:
        self._changes.note(record)
        if record.kind == CONFIG:
            index = record.fields["index"]
            config = record.fields["config"]
            key = self._active[record.node] = index, compact(config)
            voters, outgoing, learners = (tuple(config[kind]) for kind in ("voters", "outgoing", "learners"))
            self._configurations.setdefault(key, Configuration(index, record.time, None, voters, outgoing, learners))
        elif record.kind == COMMIT and record.fields["role"] == "leader" and record.node in self._active:
            key = self._active[record.node]
            if key[0] <= record.fields["index"] and self._configurations[key].committed_s is None:
                self._configurations[key] = replace(self._configurations[key], committed_s=record.time)

    def result(self, names: Names) -> tuple[Configuration, ...]:
        """Return the configurations with server IDs replaced by names. `names` must include every server."""
        labels = {
            (values["index"], compact(record.fields["config"])): phrase("entry", values["stage"], values, names)
            for record, kind, values in self._changes.milestones
            if kind == "proposal"
        }
        return tuple(
            replace(
                config,
                voters=tuple(map(names, config.voters)),
                outgoing=tuple(map(names, config.outgoing)),
                learners=tuple(map(names, config.learners)),
                change=labels.get(key, ""),
            )
            for key, config in self._configurations.items()
        )

    def change_results(self, names: Names) -> tuple[ChangeResult, ...]:
        """Return how the membership changes ended. A request that's retried with the same result is listed once."""
        results: list[ChangeResult] = []
        calls: dict[str, str] = {}  # the open requests, by what they ask for
        for milestone in self._changes.milestones:
            ending, text = _ending(milestone), milestone.sentence(names)
            change = steps_text(milestone.values["steps"], names)
            if milestone.kind == "request":
                calls[change] = _removal_call(milestone.record.fields[1])
            if ending and not (results and results[-1].text == text):
                results.append(ChangeResult(milestone.record.time, f"{change}: {ending}", text, calls.pop(change, "")))
        return tuple(results)


def _removal_call(request: Mapping[str, Any]) -> str:
    """Return the operator API call that a recorded request corresponds to, or "" unless it removes a peer."""
    if request["type"] != "RemovePeer":
        return ""
    key = "id" if isinstance(request.get("id"), str) else "address"
    return printable(f"DELETE /v1/operator/raft/peer?{key}={request[key]}")


def _ending(milestone: Milestone) -> str:
    """Return how a milestone ends its change, or "" if it doesn't."""
    match milestone.kind, milestone.values:
        case "commit", {"stage": "rollback"}:
            return "rolled back"
        case "commit", {"stage": "single" | "final"}:
            return "committed"
        case "discard", _:
            return "discarded"
        case "response", {"outcome": {"kind": "refused"}}:
            return "refused"
        case "response", {"outcome": {"kind": "unknown"}}:
            return "reported as unknown"
    return ""
