"""The faults of a plan. Each is a generator that injects the fault, yields until its time is up, and then ends it.

`inject` covers every fault in the catalog that has `draws`. The other actions need an agent, or use values that only
suit this tier. For example, an agent has more kinds of file operations, and writes more bytes.

A plan's steps can have these faults, with the arguments in parentheses:

- Process: `crash`, `power_off`, `stop`, `pause`, `send_signal` (`kind`), `slow_apply` (`apply_s`), `skew_clock`
  (`rate`, `jump_s`).
- Link: `cut`, `lose_packets` (`rate`), `throttle` (`kb_per_s`).
- Network: `partition` (`shape`), `cut_link` (`peer`), `drop_messages` (`peer`, `direction`), `reject_connections`,
  `reset_connections`, `break_dns` (`lookup_s`, `fails`).
- Disk: `wipe`, `stall_disk`, `fail_disk` (`operation`), `fill_disk` (`free_bytes`), `cut_power` (`after`),
  `interrupt_file` (`files`, `skip`, `failure`).
- Shared: `inject` (`fault`, `parameters`).

The faults also take these arguments:

- `servers`: `leader`, `follower`, `any`, `minority`, `majority`, `founders`, `added`, `all`, `changing` (the current
  procedure's servers), `same` (the previous fault's), or `subject` (the server that reached the milestone, or else any
  member).
- `for_s`: How long the fault lasts.
- `trigger`: `now`, a milestone on any server, or an event on one of the selected servers: `write`, `commit`, `read`,
  `role`, `config`, or `start`. With a milestone, the servers are selected when it's reached.
- `peers`, `direction`: For a link fault, the other end (`servers`, `clients`, or `all`) and the direction (`in`, `out`,
  or `both`).
- `peer`: For `cut_link` and `drop_messages`, `leader` or `follower`. `drop_messages` also accepts `all`, and leaves
  connections open, so the other direction keeps working.
- `fault`, `parameters`: For `inject`, the same faults as in the protocol tier, as in
  `{fault: slow_disk, parameters: {factor: 20}}`.
"""

import os
import signal
from collections.abc import Iterable, Iterator, Mapping
from contextlib import ExitStack
from math import inf
from random import Random
from typing import Any, Final

from raftsim.base import system
from raftsim.bughunt.agent_swarm.deployment import GROUPS, ONE, Deployment
from raftsim.bughunt.agent_swarm.file_trap import ERRORS, OTHER_FILES, POWER, FileTrap
from raftsim.bughunt.plans.actions import Actions
from raftsim.bughunt.plans.arguments import Nested, Parameters, Variants
from raftsim.bughunt.swarm.fault_parameters import FAULT_PARAMETERS
from raftsim.bughunt.swarm.milestone_watch import DELAY
from raftsim.faults.fault import Fault
from raftsim.faults.kinds import clocks, disks, links, processes
from raftsim.faults.kinds.slow_apply import SlowApply
from raftsim.faults.partition_shapes import Link, links_around
from raftsim.server.faults.file_faults import MUTATING
from raftsim.server.storage.layout import SNAPSHOTS, WAL
from raftsim.storm.fault_menu import build_fault
from raftsim.storm.milestones import MILESTONES
from raftsim.trace import events

NOW: Final = "now"
_TRIGGERS: Final = (events.WRITE, events.WRITE, events.COMMIT, events.READ, events.ROLE, events.CONFIG, events.START)
# The parameters that every fault has
TARGET: Final[Parameters] = {
    "servers": GROUPS,
    "for_s": (0.01, 0.1, 0.4, 1.0, 1.0, 2.0, 2.0, 4.0, 8.0, 20.0),
    "trigger": (*[NOW] * 132, *_TRIGGERS * 12, *MILESTONES),
    **DELAY,
}
FAULTS: Final[Actions[Iterator[None]]] = Actions(shared=TARGET, optional=DELAY)

_PEERS: Final = ("servers", "servers", "clients", "all")
_DIRECTIONS: Final = ("both", "both", "in", "out")


def _during(deployment: Deployment, faults: Iterable[Fault[Any]]) -> Iterator[None]:
    table = deployment.world.faults
    rows = [row for fault in faults if (row := table.try_inject(fault))]
    for row in rows:
        if isinstance(row.fault, disks.DiskFault):
            deployment.disk_errors[row.fault.server].update(map(os.strerror, row.fault.errors))
    yield
    # Clearing an outage would start its server even if the operator has retired it.
    table.forget(row for row in rows if isinstance(row.fault, processes.Outage))
    table.clear(rows)


# The parameters are nested, because a fault can have its own `for_s`.
@FAULTS.add(fault=Variants({name: {"parameters": Nested(values)} for name, values in FAULT_PARAMETERS.items()}))
def inject(deployment: Deployment, names: list[str], fault: str, parameters: Mapping[str, Any]) -> Iterator[None]:
    yield from _during(deployment, (build_fault(fault, name, parameters) for name in names))
    deployment.revive(names)


# Processes


@FAULTS.add()
def crash(deployment: Deployment, names: list[str]) -> Iterator[None]:
    for name in names:
        deployment.world.crash(name)
    yield
    deployment.revive(names)


@FAULTS.add()
def power_off(deployment: Deployment, names: list[str]) -> Iterator[None]:
    for name in names:
        deployment.world.power_off(name)
    yield
    deployment.revive(names)


@FAULTS.add()
def stop(deployment: Deployment, names: list[str]) -> Iterator[None]:
    for name in names:
        deployment.world.stop(name)
    yield
    deployment.revive(names)


@FAULTS.add(kind=("SIGHUP", "SIGHUP", "SIGUSR1", "SIGINT"))
def send_signal(deployment: Deployment, names: list[str], kind: str) -> Iterator[None]:
    number = {"SIGHUP": system.SIGHUP, "SIGUSR1": system.SIGUSR1, "SIGINT": signal.SIGINT}[kind]
    for name in filter(deployment.world.is_up, names):
        if number == signal.SIGINT:
            deployment.interrupted.add(name)
        deployment.world.signal(name, number)
    yield
    deployment.revive(names)


@FAULTS.add()
def pause(deployment: Deployment, names: list[str]) -> Iterator[None]:
    return _during(deployment, map(processes.Pause, names))


@FAULTS.add(apply_s=(0.01, 0.3))
def slow_apply(deployment: Deployment, names: list[str], apply_s: float) -> Iterator[None]:
    return _during(deployment, (SlowApply(name, apply_s) for name in names))


@FAULTS.add(rate=(0.5, 1.0, 2.0), jump_s=(0.0, 0.5, 5.0))
def skew_clock(deployment: Deployment, names: list[str], rate: float, jump_s: float) -> Iterator[None]:
    return _during(deployment, (clocks.SkewClock(name, rate=rate, jump_s=jump_s) for name in names))


# Links


def _links(deployment: Deployment, names: list[str], peers: str, direction: str) -> frozenset[Link]:
    world = deployment.world
    clients = world.hosts.keys() - world.servers.keys()
    others = {"servers": set(world.servers), "clients": clients, "all": set(world.hosts)}[peers]
    both = links_around(names, others.union(names))
    return frozenset(link for link in both if direction in ("both", "out" if link[0] in names else "in"))


@FAULTS.add(peers=_PEERS, direction=_DIRECTIONS)
def cut(deployment: Deployment, names: list[str], peers: str, direction: str) -> Iterator[None]:
    return _during(deployment, [links.CutLinks(_links(deployment, names, peers, direction))])


def _links_to(deployment: Deployment, names: list[str], peer: str, direction: str) -> list[Link]:
    """Return the links between `names` and either all other members or one. The leader's peer is always a follower."""
    world = deployment.world
    others = [name for name in deployment.members if name not in names]
    if peer != "all":
        Random(f"{world.seed}/{world.now}").shuffle(others)
        others = sorted(others, key=lambda name: (name == world.leader()) != (peer == "leader"))[:1]
    return sorted(link for link in _links(deployment, names, "servers", direction) if not set(link).isdisjoint(others))


@FAULTS.add(servers=ONE, peer=("leader", "follower"))
def cut_link(deployment: Deployment, names: list[str], peer: str) -> Iterator[None]:
    return _during(deployment, [links.CutLinks(frozenset(_links_to(deployment, names, peer, "both")))])


@FAULTS.add(peer=("all", "all", "leader", "follower"), direction=("in", "out", "both"))
def drop_messages(deployment: Deployment, names: list[str], peer: str, direction: str) -> Iterator[None]:
    """Drop whole messages. Cutting the packets in one direction would stop TCP in both."""

    def apply() -> None:
        for name, host in deployment.world.servers.items():
            if (faults := host.link_faults) is not None:
                # A server assumes that every cut is on one of its own links.
                id = deployment.id_of(name)
                faults.cuts = frozenset(link for link in +deployment.dropped_links if id in link or link in faults.cuts)

    record_fault = deployment.world.recorder.record_fault
    dropped: dict[Link, Link] = {}  # host names -> server IDs
    for sender, receiver in _links_to(deployment, names, peer, direction):
        ids = deployment.id_of(sender), deployment.id_of(receiver)
        if all(ids):  # The fault misses a server that's down, even after it restarts.
            record_fault("drop messages", sender, receiver, "1")
            dropped[sender, receiver] = ids
    deployment.dropped_host_links.update(dropped.keys())
    deployment.dropped_links.update(dropped.values())
    apply()
    yield
    deployment.dropped_host_links.subtract(dropped.keys())
    deployment.dropped_links.subtract(dropped.values())
    apply()
    for link in dropped:
        if not deployment.dropped_host_links[link]:
            record_fault("drop messages", *link, "0")


@FAULTS.add()
def reset_connections(deployment: Deployment, names: list[str]) -> Iterator[None]:
    for name in names:
        with deployment.world.rejecting_connections(name):
            pass
    yield


@FAULTS.add(shape=("halves", "bridge", "ring"))
def partition(deployment: Deployment, names: list[str], shape: str) -> Iterator[None]:
    order = tuple(dict.fromkeys([*names, *deployment.running]))
    return _during(deployment, [links.Partition(shape, order)])


@FAULTS.add(peers=_PEERS, direction=_DIRECTIONS, rate=(0.05, 0.2, 0.5))
def lose_packets(deployment: Deployment, names: list[str], peers: str, direction: str, rate: float) -> Iterator[None]:
    return _during(deployment, [links.LoseMessages(_links(deployment, names, peers, direction), rate)])


@FAULTS.add(peers=_PEERS, direction=_DIRECTIONS, kb_per_s=(1, 10, 40))
def throttle(deployment: Deployment, names: list[str], peers: str, direction: str, kb_per_s: int) -> Iterator[None]:
    targets = _links(deployment, names, peers, direction)
    return _during(deployment, [links.ChangeLinks(targets, {"bytes_per_s": 1000 * kb_per_s})])


@FAULTS.add()
def reject_connections(deployment: Deployment, names: list[str]) -> Iterator[None]:
    with ExitStack() as stack:
        for name in names:
            stack.enter_context(deployment.world.rejecting_connections(name))
        yield


@FAULTS.add(lookup_s=(0.001, 2.0, 8.0), fails=(False, True))
def break_dns(deployment: Deployment, names: list[str], lookup_s: float, *, fails: bool) -> Iterator[None]:
    dns = deployment.world.dns
    for name in names:
        dns.slow(lookup_s, name)
        if fails:
            dns.fail(name)
    yield
    dns.repair()
    deployment.publish_names()


# Disks


@FAULTS.add()
def wipe(deployment: Deployment, names: list[str]) -> Iterator[None]:
    for name in names:
        deployment.take_disk(name)
    yield
    deployment.revive(names)


@FAULTS.add()
def stall_disk(deployment: Deployment, names: list[str]) -> Iterator[None]:
    return _during(deployment, (disks.StallDisk(name, inf) for name in names))


@FAULTS.add(operation=MUTATING)
def fail_disk(deployment: Deployment, names: list[str], operation: str) -> Iterator[None]:
    yield from _during(deployment, (disks.FailDisk(name, operation) for name in names))
    deployment.revive(names)


@FAULTS.add(free_bytes=(0, 100, 3_000, 30_000))
def fill_disk(deployment: Deployment, names: list[str], free_bytes: int) -> Iterator[None]:
    yield from _during(deployment, (disks.FillDisk(name, free_bytes) for name in names))
    deployment.revive(names)


@FAULTS.add(after=[int(1.01**exponent) - 1 for exponent in range(1000)])
def cut_power(deployment: Deployment, names: list[str], after: int) -> Iterator[None]:
    """Cut the power once a server has written a number of bytes and operations."""
    yield from _during(deployment, (disks.CutPower(name, after) for name in names))
    deployment.revive(names)


@FAULTS.add(
    servers=("all", "all", "changing", "leader"),
    for_s=(2.0, 5.0, 10.0),
    trigger=(NOW,),
    files=(WAL, SNAPSHOTS, OTHER_FILES, OTHER_FILES),
    skip=(*range(6), *range(30)),
    failure=(POWER, *ERRORS),
)
def interrupt_file(deployment: Deployment, names: list[str], files: str, skip: int, failure: str) -> Iterator[None]:
    """Interrupt a different operation on each server."""
    traps = [FileTrap(deployment, name, files, skip + offset, failure) for offset, name in enumerate(names)]
    for trap in traps:
        deployment.world.recorder.record_fault("disk", trap.name, "trap", files)
        deployment.world.servers[trap.name].disk_traps.append(trap)
    yield
    for trap in traps:
        deployment.world.servers[trap.name].disk_traps.remove(trap)
    deployment.revive(names)
