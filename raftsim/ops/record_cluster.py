"""Convert a local cluster's action log and server logs into a scenario, for `raftsim record`."""

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from copy import deepcopy
from functools import partial
from typing import Any, Final

from raftsim.faults.catalog import DISK_FAULTS, STEP_FAULTS
from raftsim.faults.kinds.disks import DiskFault
from raftsim.faults.kinds.links import Isolate
from raftsim.faults.kinds.processes import Crash, Pause, PowerOff, Stop, Wipe
from raftsim.http.logged_changes import RULES, Replay, route_of
from raftsim.local_cluster import action_log, history
from raftsim.local_cluster.cluster_spec import Plan
from raftsim.local_cluster.history import HistoryEvent, Membership
from raftsim.ops.record_faults import Holds, ServerFaults, inexpressible_parts, is_in_range, repair_of
from raftsim.ops.record_links import LinkFaultsByServer, steps_between
from raftsim.ops.record_requests import InexpressibleRequest, RequestSteps
from raftsim.raft.roles import LEADER
from raftsim.scenario.interactive.recorded_steps import ONE_LEADER, RecordedSteps
from raftsim.scenario.interactive.user_steps import FINAL_WAIT
from raftsim.scenario.language.yaml_output import Step, flow

_ENDS_LEADERSHIP: Final = (
    *(name for name, kind in STEP_FAULTS.items() if kind.interrupts_service),
    action_log.RESTART,
    action_log.READDRESS,
    history.ROLE,
)
_STARTS: Final = (action_log.START, action_log.RESTART, action_log.READDRESS)
_SETTLING_TIMEOUTS: Final = 3  # election timeouts, after which a deposed or isolated leader has stepped down
_VERBS: Final = {
    **{name: name for name in STEP_FAULTS},
    action_log.START: "restart",
    action_log.RESUME: "resume",
    action_log.READDRESS: "readdress",
}


class ScenarioFromLog(RecordedSteps):
    """A scenario built from a cluster's events. `left_out` describes the actions that it lacks."""

    def __init__(self, plan: Plan, events: Sequence[HistoryEvent]) -> None:
        super().__init__([ONE_LEADER, {"put": 10}])
        self.left_out: list[str] = []
        self._names = {identifier: node.name for node in plan.nodes for identifier in (node.id, node.rpc_address)}
        self._requests = RequestSteps(plan, events)
        servers = {node.id: node.name for node in plan.nodes}
        self._links, self._server_faults, self._holds = LinkFaultsByServer(servers), ServerFaults(), Holds(servers)
        self._leader: str | None = None
        self._membership: Membership | None = None
        self._known = {node.name for node in plan.nodes[: plan.spec.nodes]}
        self._started: set[str] = set()
        self._up: set[str] = set()
        self._paused: set[str] = set()
        self._isolated: set[str] = set()
        self._isolated_until_restart: set[str] = set()  # as `cluster node isolate` did before 0.7.0
        self._may_not_vote: set[str] = set()  # the servers that lost their disk or their address
        self._link_steps: list[Step] = []  # the link faults in effect, except for isolations
        self._repairs: list[Step] = []  # the steps that clear the other faults in effect
        self._may_have_exited: set[str] = set()  # the servers that had a disk fault since they started
        self._settling_s = _SETTLING_TIMEOUTS * plan.spec.election_timeout_max_s
        self.requires_effects = True
        elections = 0  # counts only successful elections
        for event in events:
            if self.is_full and self._is_action(event):  # The final checks must not depend on later actions.
                self.left_out.append(f"the actions after the first {self.action_count}, which don't fit in a scenario")
                break
            # A start is logged once the server is ready, which may be after the election that it made possible.
            may_lack_leader = event.what in _STARTS and not self._has_quorum()
            count = self.action_count
            self.add(self._steps_for(event), event.time, None if may_lack_leader else self._leader, elections)
            if self.action_count > count:
                self._requests.note_action(event.time, self.waited_s)
            if event.what == history.ROLE and event.detail == LEADER:
                self._leader, elections = event.node, elections + 1
            elif event.node == self._leader and event.what in _ENDS_LEADERSHIP:
                self._leader = None
        self._add_final_steps(events)

    def _is_action(self, event: HistoryEvent) -> bool:
        """Return whether an event needs any steps, without tracking it."""
        request = history.logged_request(event)
        if event.what == history.ROLE or (request and not route_of(request.method, request.path)):
            return False
        trial = deepcopy(self)
        return any(trial._steps_for(event)) or trial.left_out != self.left_out

    def expectations(self) -> list[Step]:
        """Return the expectations that hold once the cluster has settled after the last action."""
        has_quorum = self._has_quorum()
        if has_quorum is None:
            return []
        return [{"acked": "present"}] if has_quorum else [{"leader": "none"}]

    def _has_quorum(self) -> bool | None:
        """Return whether the recorded actions leave enough voters for a leader, or None if that's uncertain.

        The last logged role doesn't show this. The recording may end during an election, or before a leader steps down.
        """
        if self._has_faults:  # They may keep any check from finishing.
            return None
        voters = {self._names.get(id, id) for id in self._membership.voters} if self._membership else self._known
        running = (voters & self._up) - self._paused
        if 2 * len(running - self._isolated - self._may_have_exited - self._may_not_vote) > len(voters):
            return True
        connected = running - self._isolated if len(voters) > 1 else running  # A sole voter needs no links.
        return None if 2 * len(connected) > len(voters) else False

    @property
    def _has_faults(self) -> bool:
        """Whether a fault with parameters is still in effect."""
        return bool(self._link_steps or self._repairs or self._holds)

    def _steps_for(self, event: HistoryEvent) -> Iterator[Step]:
        """Yield the steps that reproduce an event. Most events don't need any."""
        name, was_up = event.node, event.node in self._up
        self._return_votes(event.time)
        self._track_availability(event)
        if event.what in (action_log.START, action_log.RESTART) and was_up and name in self._may_have_exited:
            self._may_have_exited.discard(name)
            was_up = False
            yield {Crash.name: name}  # Unlike `stop`, this also works if the fault stopped the server.
        if event.what in _STARTS:
            yield from filter(is_in_range, self._end_direct_faults(name, event.time))
            self._up.add(name)
            if event.what == action_log.START and name not in self._started:
                self._started.add(name)
                return  # a scenario's servers are already running when it starts
        elif event.what in (Stop.name, Crash.name, PowerOff.name, Wipe.name):
            self._up.discard(name)
        if name not in self._known and event.what in (*_VERBS, action_log.RESTART):
            return  # A scenario only has the servers that have joined.
        if event.what == history.REQUEST:
            yield from self._request(event)
        elif event.what == history.RECOVERY:
            yield from self._recovery(name, event.recovered)
        elif event.what == history.MEMBERS:
            yield from self._members(event.detail)
        elif event.what == action_log.RESTART:
            if was_up:
                yield {"stop": name}
            yield {"restart": name}
            if name in self._isolated_until_restart:
                yield from self._heal()
                yield from self._link_steps
        elif event.what in (action_log.HEAL, action_log.CLEAR):
            if event.what == action_log.HEAL or self._isolated or self._link_steps:
                yield from self._heal()
            self._link_steps.clear()
            self._links.heal()
            if event.what == action_log.CLEAR:
                yield from (*self._repairs, *self._holds.end())
                self._repairs.clear()
                self._server_faults.clear()
        elif event.what == action_log.ISOLATE:
            self._isolated.add(name)
            if not event.step:
                self._isolated_until_restart.add(name)
            else:
                self._links.store(event.step, event.time)
            yield {Isolate.name: name}
        elif event.step:
            if name:
                self._server_faults.store(name, dict(event.step))
            else:
                self._links.store(event.step, event.time)
            yield from self._fault(event.step, name)
        elif event.what in _VERBS:
            yield {_VERBS[event.what]: name}

    def _return_votes(self, time: float) -> None:
        """A leader returns the vote of every connected server if the cluster has had time to settle."""
        has_settled = self._last_s is not None and time - self._last_s >= self._settling_s
        if self._may_not_vote and has_settled and self._has_quorum():
            self._may_not_vote -= self._up - self._paused - self._isolated - self._may_have_exited

    def _track_availability(self, event: HistoryEvent) -> None:
        if event.what == Pause.name:
            self._paused.add(event.node)
        elif event.what in (action_log.RESUME, action_log.START, action_log.RESTART, action_log.READDRESS):
            self._paused.discard(event.node)
        if event.what in (Wipe.name, action_log.READDRESS):
            self._may_not_vote.add(event.node)

    def _fault(self, logged: Mapping[str, Any], server: str) -> Iterator[Step]:
        """Yield a logged step, without the servers that never joined, and remember how to clear its fault."""
        self.requires_effects = False  # The writes that the fault affected aren't recorded.
        ((verb, value),) = logged.items()
        if not server:
            step = {verb: _among(value, self._known)}
            if _has_links(step):
                self._link_steps.append(step)
                yield step
        elif server in self._known:
            repair = dict(logged) if verb == "clear_faults" else repair_of(verb, server)
            self._repairs = [other for other in self._repairs if other != repair]
            if logged != repair:
                self._repairs.append(repair)
            if verb == DiskFault.name and any(DISK_FAULTS[key].errors for key in value if key in DISK_FAULTS):
                self._may_have_exited.add(server)
            yield dict(logged)

    def _recovery(self, name: str, members: Membership | None) -> Iterator[Step]:
        """Yield the steps that precede a server's start from peers.json. The action log has the start itself."""
        if members is None or not members.all <= self._names.keys():
            self.left_out.append(f"the recovery of {name} with peers.json")
            return
        if name in self._up:
            self._up.discard(name)
            yield {Crash.name if name in self._may_have_exited else Stop.name: name}
        self._membership = members
        self._may_not_vote.discard(name)
        groups = {"voters": members.voters, "non_voters": members.others}
        names = {key: sorted(self._names[id] for id in ids) for key, ids in groups.items() if ids}
        yield {"peers_json": {"node": name, **names}}

    def _heal(self) -> Iterator[Step]:
        self._isolated.clear()
        self._isolated_until_restart.clear()
        yield {"heal": "all"}

    def _request(self, event: HistoryEvent) -> Iterator[Step]:
        request = history.logged_request(event)
        if request is None or (route := route_of(request.method, request.path)) is None:
            return
        reasons: list[str] = []
        try:
            steps = self._requests.steps(event, self._known, may_have_leader=self._has_quorum() is not False)
        except InexpressibleRequest as reason:
            steps, reasons = [], [str(reason)]
        self._known.update(name for step in steps if "join" in step for name in step["join"]["ids"])
        yield from steps
        details = event.details or {}
        if RULES[route].replay is Replay.FAULT and "send" in details and event.node in self._known:
            reasons += inexpressible_parts(details)
            faults = list(self._direct_faults(event.node, details, event.time))
            yield from filter(is_in_range, faults)
            reasons += (f"a scenario can't have the step {flow(step)}" for step in faults if not is_in_range(step))
        self.left_out += (f"{request.method} {request.path}: {reason}" for reason in reasons)

    def _direct_faults(self, server: str, details: Mapping[str, Any], time: float) -> Iterator[Step]:
        """Yield the steps for a request to a server's fault API."""
        yield from self._change_links(
            partial(self._links.replace, server, details["send"], time - details["now_s"]), time
        )
        for step in self._server_faults.replace(server, details):
            yield from self._fault(step, server)
        for step in self._holds.replace(server, details["send"], self._known):
            self.requires_effects = False
            yield step

    def _end_direct_faults(self, server: str, time: float) -> Iterator[Step]:
        """A new process only has the faults that `raftsim cluster` stored for it."""
        yield from self._change_links(partial(self._links.end_process, server), time)
        for step in self._server_faults.end_process(server):
            yield from self._fault(step, server)
        yield from self._holds.end(server)

    def _change_links(self, change: Callable[[], None], time: float) -> Iterator[Step]:
        names = sorted(self._known)
        before = self._links.in_effect(names, time)
        change()
        after = self._links.in_effect(names, time)
        if steps := steps_between(before, after, names, time):
            self.requires_effects = False
            self._isolated.clear()  # The link steps include their cuts.
            self._link_steps = steps_between([], after, names, time)
            yield from steps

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
        if self._last_s is not None:
            self.pass_time(max(events[-1].time, self._last_s + self._settling_s))
        has_quorum = self._has_quorum()
        if has_quorum is None:
            self.steps.append(FINAL_WAIT)
            return
        if not has_quorum:
            self.steps.append({"until": {"leader": "none"}})
            return
        self.steps += [ONE_LEADER, {"put": 5}]
        members = {self._names.get(id) for id in self._membership.all} if self._membership else set()
        if members <= self._up - self._may_have_exited - self._isolated - self._paused:
            self.steps.append({"until": {"converged": True}})


def _among(value: Any, names: Collection[str]) -> Any:
    """Remove all other servers from the value of a `partition` or `link` step."""
    if isinstance(value, list):
        return [known for group in value if (known := [name for name in group if name in names])]
    ends = {key: [value[key]] if isinstance(value[key], str) else value[key] for key in ("from", "to")}
    return {**value, **{key: [name for name in servers if name in names] for key, servers in ends.items()}}


def _has_links(step: Step) -> bool:
    return len(step["partition"]) > 1 if "partition" in step else bool(step["link"]["from"] and step["link"]["to"])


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
