"""Gives the verdict on a simulated cluster, without adding an event to its run. It also works in a browser.

The simulator knows every disk and link, so their models stand in for the commit probes that a live leader would send.
"""

import time
from collections.abc import Iterator
from dataclasses import replace
from math import inf
from typing import Final

from raftsim.local_cluster.injected_fault import InjectedFault
from raftsim.local_cluster.link_fault_groups import CUT, group_link_faults
from raftsim.local_cluster.stored_logs import stored_log
from raftsim.ops.why.diagnosis import diagnose
from raftsim.ops.why.leadership import LEASE_S
from raftsim.ops.why.stored_state import with_log
from raftsim.ops.why.verdict import Verdict, verdict_of
from raftsim.ops.why.window import with_round
from raftsim.products.facts import RAFTSIM
from raftsim.products.observation import LocalProcess, Observation, Reachability, Round, Source, Survey
from raftsim.products.raftsim.observe import observation_of
from raftsim.server.commit_probes import BURST
from raftsim.server.faults.fault_json import difference
from raftsim.server.status_types import ProbeResult, ServerStatus
from raftsim.server.storage.errors import StorageError
from raftsim.sim.host import Host
from raftsim.sim.world import World

_INTERVAL_S: Final = 0.1  # in real time
_FOREVER_S: Final = 1e6


class SimulatedMonitor:
    """Call `observe` between the simulation's events, and `latest` from any thread."""

    def __init__(self, interval_s: float = _INTERVAL_S) -> None:
        self._interval_s = interval_s
        self._world: World | None = None
        self._observed_at = -inf
        self._survey: Survey | None = None
        self._stopped: dict[str, tuple[object, LocalProcess]] = {}

    def observe(self, world: World) -> None:
        """Add a round, unless one was just added. Another `world` starts over, as after a rewind."""
        if world is not self._world:
            self._world, self._survey, self._stopped = world, None, {}
        elif time.monotonic() - self._observed_at < self._interval_s:
            return
        self._observed_at = time.monotonic()
        hosts = list(world.hosts.values())
        latest = Round(
            observations=tuple(_observe(host, world) for host in hosts),
            ports={host.info.address: _reach(host) for host in hosts},
        )
        self._survey = Survey(
            product=RAFTSIM,
            rounds=with_round(self._survey.rounds if self._survey else (), latest, LEASE_S),
            processes=tuple(map(self._process, hosts)),
            faults=(*_link_faults(world), *(fault for host in hosts for fault in _server_faults(host, world))),
        )

    def latest(self) -> Verdict | None:
        """Return the verdict, or None before the first round. No command can act on a simulated server."""
        if (survey := self._survey) is None:
            return None
        verdict = verdict_of(diagnose(survey))
        return replace(verdict, next=verdict.next and verdict.next.without_commands())

    def _process(self, host: Host) -> LocalProcess:
        process = LocalProcess(
            id=host.id,
            name=host.name,
            running=host.node is not None,
            paused=host.is_paused(),
            is_powered_off=not host.has_power,
            stop_reason=host.halted,
            api_address=_api_address(host),
            raft_address=host.info.address,
        )
        if process.running and not process.paused:
            self._stopped.pop(host.name, None)
            return process
        state = process, host.disk, host.incarnation, host.history
        if host.name not in self._stopped or self._stopped[host.name][0] != state:
            self._stopped[host.name] = state, _with_disk(process, host)
        return self._stopped[host.name][1]


def _with_disk(process: LocalProcess, host: Host) -> LocalProcess:
    try:
        log = stored_log(host.name, host.id, host.disk.restored(), host.history, host.recovery)
    except StorageError as error:
        return with_log(process, error, host.cluster_id)
    return with_log(process, log, host.cluster_id)


def _api_address(host: Host) -> str:
    return f"http://{host.name}"


def _reach(host: Host) -> Reachability:
    if host.node is None:
        return Reachability.REFUSED if host.has_power else Reachability.SILENT
    return Reachability.SILENT if host.is_paused() else Reachability.OK


def _observe(host: Host, world: World) -> Observation:
    seen = Observation(address=_api_address(host), reach=_reach(host))
    if seen.responded and (status := world.status(host.name)):
        seen = observation_of(seen.address, _as_agent_reports(status, host, world))
    return replace(seen, source=Source.LISTED, at_s=world.now)


def _as_agent_reports(status: ServerStatus, host: Host, world: World) -> ServerStatus:
    status["cluster_id"], status["history_id"] = host.cluster_id, host.history.id
    why = status["why"]
    why["recoveries"] = host.history.recoveries
    if host.recovery:
        why["recovered_from"] = {"history_id": host.recovery.previous.id, "term": host.recovery.term}
    if status["role"] == "leader" and host.node is not None:
        why["probes"] = {
            "limit_s": host.node.raft.settings.election_timeout_max_s / 2,
            "burst": BURST,
            "too_old": [],
            "servers": [_probe(host, member, world) for member in world.hosts.values()],
        }
    return status


def _probe(leader: Host, member: Host, world: World) -> ProbeResult:
    network, disk = world.network, member.disk
    arriving = 1.0
    for link in () if member is leader else ((leader.id, member.id), (member.id, leader.id)):
        is_blocked = link in network.cuts or network.clogs.get(link, 0.0) > world.now
        arriving *= 0 if is_blocked else 1 - network.models.get(link, network.model).loss
    sync_s = _FOREVER_S if disk.is_stalled else disk.model.sync_max_s * disk.slowness
    return {
        "id": member.id,
        "lost": round(BURST * (1 - arriving)),
        "age_s": 0.0,
        "sync_s": sync_s,
        "waiting_s": sync_s,
        "error": disk.write_error,
    }


def _link_faults(world: World) -> Iterator[InjectedFault]:
    network = world.network
    settings = {
        link: difference(model, network.baseline.get(link, network.model)) for link, model in network.models.items()
    }
    settings |= {link: "clog" for link, until in network.clogs.items() if until > world.now}
    settings |= dict.fromkeys(network.cuts, CUT)
    named = {(world.name_of(src), world.name_of(dst)): text for (src, dst), text in sorted(settings.items()) if text}
    for group in group_link_faults(named, world.names):
        if group.kind in ("isolated", "partition"):
            yield InjectedFault("isolate" if group.kind == "isolated" else "partition", group.sides, is_two_way=True)
        else:
            yield InjectedFault("link", group.sides, ((group.setting, ""),), is_two_way=len(group.links) > 1)


def _server_faults(host: Host, world: World) -> Iterator[InjectedFault]:
    groups, disk = ((host.name,),), host.disk
    if any(hold.concerns(host) for hold in world.network.holds):
        yield InjectedFault("hold", groups)
    if disk.is_stalled:
        yield InjectedFault("disk", groups, (("stall", ""),))
    if disk.slowness != 1:
        yield InjectedFault("disk", groups, (("slow", f"{disk.slowness:g}"),))
    yield from (InjectedFault("disk", groups, (setting,)) for setting in disk.file_faults)
    if host.clock.rate != 1:
        yield InjectedFault("clock", groups, (("rate", f"{host.clock.rate:g}"),))
    if host.slow is not None:
        yield InjectedFault("slow", groups, (("apply", f"{host.slow.apply_s:g}s"),))
