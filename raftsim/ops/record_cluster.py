"""Convert a local cluster's action log and server logs into a scenario, for `raftsim record`."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Final
from urllib.parse import parse_qs, urlsplit

from raftsim.faults.catalog import STEP_FAULTS
from raftsim.faults.kinds.links import Isolate
from raftsim.faults.kinds.processes import Crash, Stop, Wipe
from raftsim.local_cluster import action_log, history
from raftsim.local_cluster.cluster_spec import Plan
from raftsim.local_cluster.history import HistoryEvent, Membership
from raftsim.raft.roles import LEADER
from raftsim.scenario.interactive.recorded_steps import ONE_LEADER, RecordedSteps, transfer_steps
from raftsim.scenario.language.yaml_output import Step

_TRANSFER: Final = "/v1/operator/raft/transfer-leadership"
# The effects of these requests show up in the logged configurations.
_MEMBERSHIP: Final = ("/v1/operator/raft/peer", "/v1/raftsim/members")
_ENDS_LEADERSHIP: Final = (
    *(name for name, kind in STEP_FAULTS.items() if kind.interrupts_service),
    action_log.RESTART,
    action_log.READDRESS,
    history.ROLE,
)
_VERBS: Final = {
    **{name: name for name in STEP_FAULTS},
    action_log.START: "restart",
    action_log.RESUME: "resume",
    action_log.READDRESS: "readdress",
}


class ScenarioFromLog(RecordedSteps):
    """A scenario built from a cluster's events. `left_out` lists the changes that no scenario step can express."""

    def __init__(self, plan: Plan, events: Sequence[HistoryEvent]) -> None:
        super().__init__([ONE_LEADER, {"put": 10}])
        self.left_out: list[str] = []
        self._names = {identifier: node.name for node in plan.nodes for identifier in (node.id, node.rpc_address)}
        self._leader: str | None = None
        self._membership: Membership | None = None
        self._known = {node.name for node in plan.nodes[: plan.spec.nodes]}
        self._started: set[str] = set()
        self._up: set[str] = set()
        self._isolated: set[str] = set()
        elections = 0  # counts only successful elections
        for event in events:
            self.add(self._steps_for(event), event.time, self._leader, elections)
            if event.what == history.ROLE and event.detail == LEADER:
                self._leader, elections = event.node, elections + 1
            elif event.node == self._leader and event.what in _ENDS_LEADERSHIP:
                self._leader = None
        self._add_final_steps(events)

    def expectations(self) -> list[Step]:
        """Return the expectations that held at the end of the recording."""
        return [{"acked": "present"}] if self._leader else [{"leader": "none"}]

    def _steps_for(self, event: HistoryEvent) -> Iterator[Step]:
        """Yield the steps that reproduce an event. Most events don't need any."""
        name, was_up = event.node, event.node in self._up
        if event.what in (action_log.START, action_log.RESTART, action_log.READDRESS):
            self._up.add(name)
            if event.what == action_log.START and name not in self._started:
                self._started.add(name)
                return  # a scenario's servers are already running when it starts
        elif event.what in (Stop.name, Crash.name, Wipe.name):
            self._up.discard(name)
        if event.what == history.REQUEST:
            yield from self._request(history.logged_request(event))
        elif event.what == history.MEMBERS:
            yield from self._members(event.detail)
        elif event.what == action_log.RESTART:
            if was_up:
                yield {"stop": name}
            yield {"restart": name}
            if name in self._isolated:  # a restart clears the isolation
                yield from self._heal()
        elif event.what == action_log.HEAL:
            yield from self._heal()
        elif event.what in _VERBS:
            if event.what == Isolate.name:
                self._isolated.add(name)
            yield {_VERBS[event.what]: name}

    def _heal(self) -> Iterator[Step]:
        self._isolated.clear()
        yield {"heal": "all"}

    def _request(self, request: history.LoggedRequest | None) -> Iterator[Step]:
        if request is None or request.method == "GET" or not 200 <= request.status < 300:
            return
        url = urlsplit(request.path)
        if url.path == _TRANSFER:
            query = parse_qs(url.query)
            identifier = next((query[key][0] for key in ("id", "address") if key in query), "")
            if identifier in self._names:
                yield from transfer_steps(self._names[identifier])
        elif url.path.startswith("/v1/operator/") and url.path not in _MEMBERSHIP:
            self.left_out.append(f"{request.method} {url.path}")

    def _members(self, detail: str) -> Iterator[Step]:
        current, previous = history.membership(detail), self._membership
        if current is None or (previous is not None and current.index <= previous.index):
            return  # a server logs its stored configuration on startup, which may be stale
        self._membership = current
        if previous is None:
            return
        for step in _changes(previous, current, self._names):
            if "join" not in step:
                yield step
                continue
            (name,), voter = step["join"]["ids"], step["join"]["voter"]
            # `join` starts a new server, so use `change` to set the role of a current or former member.
            yield {"change": {name: "voter" if voter else "non-voter"}} if name in self._known else step
            self._known.add(name)

    def _add_final_steps(self, events: Sequence[HistoryEvent]) -> None:
        if self.action_count:
            self.pass_time(events[-1].time)
        if self._leader is None:
            return
        self.steps += [ONE_LEADER, {"put": 5}]
        members = {self._names.get(id) for id in self._membership.all} if self._membership else set()
        if members <= self._up:
            self.steps.append({"until": {"converged": True}})


def _changes(before: Membership, after: Membership, names: Mapping[str, str]) -> Iterator[Step]:
    """Yield the steps that turn one membership into the next."""
    for verb, ids in (
        ("remove", before.all - after.all),
        ("promote", after.voters & before.others),
        ("demote", after.others & before.voters),
    ):
        yield from ({verb: names[id]} for id in sorted(ids) if id in names)
    for id in sorted(after.all - before.all):
        if id in names:
            yield {"join": {"ids": [names[id]], "voter": id in after.voters}}
