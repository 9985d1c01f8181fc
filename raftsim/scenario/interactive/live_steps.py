"""Run individual steps from the web UI on a running local cluster."""

import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import replace
from functools import cached_property
from itertools import permutations
from typing import Final, NamedTuple

from raftsim.agent.process import DEAD, PAUSED
from raftsim.base.errors import Refused
from raftsim.base.phrases import listed
from raftsim.faults.fault import AnyFault
from raftsim.faults.kinds.links import ChangeLinks, Isolate, LinkFault
from raftsim.faults.kinds.processes import Crash, Pause, PowerOff
from raftsim.faults.table import Repair, out_of_service
from raftsim.local_cluster import action_log
from raftsim.local_cluster.clear_faults import clear_faults
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_faults import link_faults
from raftsim.local_cluster.cluster_spec import ClusterSpec
from raftsim.local_cluster.cluster_status import Membership
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.faults_in_effect import faults_in_effect
from raftsim.local_cluster.link_fault_groups import CUT, LinkFaults
from raftsim.local_cluster.removed_servers import removed_servers
from raftsim.scenario.interactive.recorded_steps import cluster_section
from raftsim.scenario.interactive.repairs import RECOVER, REPAIR
from raftsim.scenario.interactive.user_steps import NAME, InteractiveSteps
from raftsim.scenario.language.read_network import LINK
from raftsim.scenario.language.read_scenario import scenario_from_head
from raftsim.scenario.language.write_faults import fault_steps, link_steps
from raftsim.scenario.language.yaml_output import Document, Step
from raftsim.scenario.live.attached_faults import AttachedFaults
from raftsim.scenario.live.live_target import LiveTarget
from raftsim.scenario.steps.coroutines import run_until_complete

SLACK: Final = 1.0


class ObservedFaults(NamedTuple):
    """The servers that are down, paused, or isolated."""

    crashed: frozenset[str] = frozenset()
    paused: frozenset[str] = frozenset()
    isolated: frozenset[str] = frozenset()
    powered_off: frozenset[str] = frozenset()  # a subset of `crashed`


class LiveInteractiveSteps:
    """Implements `web.cluster_control.StepRunner`.

    All steps run on a single thread, because a server process may be tied to the thread that started it and exit when
    that thread does.
    """

    steps = InteractiveSteps.steps

    def __init__(self, cluster: LocalCluster) -> None:
        self._cluster = cluster
        self._target: LiveTarget | None = None
        self._steps: InteractiveSteps | None = None
        self._last_faults = ObservedFaults()  # as of the last step
        self._last_names: tuple[str, ...] = ()
        self._executor = ThreadPoolExecutor(1, "steps")

    @property
    def script(self) -> str:
        return self._steps.script if self._steps is not None else ""

    @property
    def holds(self) -> dict[str, Step]:
        return self._steps.holds if self._steps is not None else {}

    def do(self, step: Step, *, follows: bool = False) -> Future[str]:  # noqa: ARG002 - live servers can't rewind
        return self._executor.submit(self._execute, step)

    def replace_history[T](self, work: Callable[[], T], unless: Callable[[T], bool] = lambda _: False) -> Future[T]:
        """Run `work` between steps. The recording starts over, `unless` the result shows that the data was kept."""

        def run() -> T:
            names, self._last_names = self._last_names, ()
            try:
                result = work()
            except ClusterError as error:
                raise Refused(str(error)) from None
            if unless(result):
                self._last_names = names
            return result

        return self._executor.submit(run)

    def close(self) -> None:
        """Stop accepting steps, and wait for the current one. The servers keep running, unless they're tied."""
        if self._target is not None and self._cluster.is_tied:
            self._cluster.kill_all()  # They're about to exit anyway, and this ends a step that waits for them.
        self._executor.shutdown(cancel_futures=True)
        if self._target is not None:
            self._target.disconnect()

    @cached_property
    def _faults(self) -> AttachedFaults:
        """Read on the first step, so that the page can open and repair a cluster with a corrupt faults.json."""
        return AttachedFaults(self._cluster, scenario_from_head({"name": NAME, **self._head()}, NAME))

    def _head(self) -> Document:
        return {"cluster": cluster_of(replace(self._cluster.plan.spec, nodes=len(self._cluster.nodes)))}

    def _execute(self, step: Step) -> str:
        if RECOVER in step:
            raise Refused("live servers are recovered with 'raftsim cluster recover', which keeps a backup")
        try:
            return self._sync_and_execute(step)
        except ClusterError as error:
            raise Refused(str(error)) from None

    def _sync_and_execute(self, step: Step) -> str:
        """Run a step, first catching up with any changes that other commands made since the last step."""
        self._target = self._target or LiveTarget(self._cluster, self._faults, 0, SLACK)
        if self._steps is None or self._target.names != self._last_names:  # A recording has a fixed set of servers.
            spec = self._cluster.plan.spec
            self._steps = InteractiveSteps(self._target, self._head(), acl=spec.acl, on=spec.program)
            self._last_faults, self._last_names = ObservedFaults(), self._target.names
        self._faults.reload()
        links = link_faults(self._cluster)
        table = self._faults.table
        if not links:
            table.clear(table.of(LinkFault))  # another command healed the links
        current = observe_faults(self._cluster, links)
        for external_step in changes(self._last_faults, current):
            self._steps.notice(external_step)
        table.adopt(Crash, current.crashed)
        table.adopt(Pause, current.paused)
        healed = [row for row in table.of(Isolate) if out_of_service([row]).isdisjoint(current.isolated)]
        table.clear(healed)  # Otherwise, the next link fault would send their cuts again.
        table.adopt(Isolate, current.isolated)
        if "heal" in step:
            self._cluster.heal()
        applied: list[AnyFault | Repair] = []
        table.observer = applied.append
        try:
            reply = self._repair(self._steps, step[REPAIR]) if REPAIR in step else self._steps.do(step)
        finally:
            table.observer = None
            self._last_names = self._target.names
            self._last_faults = observe_faults(self._cluster, link_faults(self._cluster))
        isolated = out_of_service(table.of(Isolate))
        for name in sorted(isolated - current.isolated):  # the cluster logs the actions on processes itself
            action_log.note_isolation(self._cluster.directory, name)
        for recorded in self._steps.last_recorded:
            for server, logged in _fault_steps(recorded, applied, self._last_names):
                action_log.note(
                    self._cluster.directory, action_log.Action(time.time(), action_log.STEP, server, logged)
                )
        return reply

    def _repair(self, steps: InteractiveSteps, scope: object) -> str:
        """Clear the faults as `cluster heal -all` does, because other commands inject some that no step knows of."""
        cluster = self._cluster
        steps.last_recorded = []
        has_faults = bool(faults_in_effect(cluster)) or any(node.state() == PAUSED for node in cluster.nodes.values())
        if has_faults and cluster.plan.spec.faults:
            unresponsive = clear_faults(cluster)
            steps.notice_repair()
            self._faults.reload()
            if unresponsive:
                raise Refused(f"no response from {listed(unresponsive)}. Restart it to clear its faults")
        stopped = _stopped_members(cluster) if scope == "all" else []
        return run_until_complete(steps.repair(stopped, has_cleared=has_faults))


def _stopped_members(cluster: LocalCluster) -> list[str]:
    removed = removed_servers(cluster)
    members = (status for status in cluster.status() if status.membership not in (Membership.REMOVED, Membership.NONE))
    return [status.name for status in members if status.process == DEAD and status.name not in removed]


def _fault_steps(step: Step, applied: Sequence[AnyFault | Repair], names: Sequence[str]) -> Iterator[tuple[str, Step]]:
    """Yield a link, disk, or clock step with server names instead of selectors. A link step's server is ""."""
    for verb in step.keys() & {"disk", "clock"}:
        for server in dict.fromkeys(change.location for change in applied):
            yield server, {verb: {**step[verb], "node": server}}
    if step.keys() & {"link", "partition"}:
        for fault in applied:
            if isinstance(fault, ChangeLinks):
                values = {key: value for key, value in step["link"].items() if key in LINK}
                yield from (("", logged) for logged in link_steps(fault.targets, names, **values))
            elif not isinstance(fault, Repair):
                yield from (("", logged) for logged in fault_steps(fault, names))


def observe_faults(cluster: LocalCluster, links: LinkFaults) -> ObservedFaults:
    """Return the servers' current faults."""
    states = {name: node.state() for name, node in cluster.nodes.items()}
    connected = {name for link in permutations(states, 2) if links.get(link) != CUT for name in link}
    return ObservedFaults(
        frozenset(name for name, state in states.items() if state == DEAD),
        frozenset(name for name, state in states.items() if state == PAUSED),
        frozenset(states) - connected if links else frozenset(),
        frozenset(name for name, node in cluster.nodes.items() if node.is_powered_off()),
    )


def changes(before: ObservedFaults, after: ObservedFaults) -> Iterator[Step]:
    """Yield the steps that change the cluster from one set of faults to another."""
    for verb, names in (
        ("resume", before.paused - after.paused - after.crashed),
        ("restart", before.crashed - after.crashed),
        (Crash.name, after.crashed - before.crashed - after.powered_off),
        (PowerOff.name, after.powered_off - before.crashed),
        (Pause.name, after.paused - before.paused),
    ):
        yield from ({verb: name} for name in sorted(names))
    if before.isolated - after.isolated:
        yield {"heal": "all"}
    yield from ({Isolate.name: name} for name in sorted(after.isolated - before.isolated))


def cluster_of(spec: ClusterSpec) -> Document:
    """Return the scenario's `cluster` section for a local cluster."""
    election_s = spec.election_timeout_min_s, spec.election_timeout_max_s
    return cluster_section(spec.nodes, spec.heartbeat_interval_s, election_s, spec.raft_protocol)
