"""Surveys a simulated raftsim cluster the way that `raftsim why` surveys a live one."""

from dataclasses import replace
from typing import Literal

from raftsim.ops.why.diagnosis import Diagnosis, diagnose
from raftsim.products.observation import LocalProcess, Observation, Reachability, Round, Source, Survey
from raftsim.products.raftsim.observe import observation_of
from raftsim.server.requests import ReadStatus
from raftsim.sim.world import World

# What this machine can see: only the given server, every server's ports, or also the processes.
Access = Literal["given", "network", "local"]


def observe(world: World, given: str, access: Access, at_s: float) -> Round:
    names = [given] if access == "given" else [given, *(name for name in world.hosts if name != given)]
    observations = [replace(_observe_one(world, name, given), at_s=at_s) for name in names]
    for name in names:
        if _reach(world, name) is Reachability.OK:
            world.submit(name, ReadStatus(probe=True))
    ports = {world.hosts[name].info.address: _reach(world, name) for name in names}
    return Round(observations=tuple(observations), ports={} if access == "given" else ports)


def survey_of(world: World, given: str, access: Access = "network", rounds: int = 13) -> Survey:
    """Observe the cluster every half second."""
    collected = [observe(world, given, access, 0.0)]
    for number in range(1, rounds):
        world.run(0.5)
        collected.append(observe(world, given, access, number * 0.5))
    processes = [
        LocalProcess(id=host.id, name=name, cluster="x", running=name in world.alive, paused=host.paused)
        for name, host in world.hosts.items()
    ]
    return Survey(product="raftsim", rounds=tuple(collected), processes=tuple(processes) if access == "local" else ())


def diagnosed(world: World, given: str, access: Access = "network", rounds: int = 13) -> Diagnosis:
    return diagnose(survey_of(world, given, access, rounds))


def _reach(world: World, name: str) -> Reachability:
    if name not in world.alive:
        return Reachability.REFUSED
    return Reachability.SILENT if world.hosts[name].paused else Reachability.OK


def _observe_one(world: World, name: str, given: str) -> Observation:
    address, source = f"http://{name}", Source.GIVEN if name == given else Source.LISTED
    status = world.status(name)
    if status is None or _reach(world, name) is not Reachability.OK:
        return Observation(address=address, source=source, reach=_reach(world, name))
    leader = world.name_of(status["leader"]) if status["leader"] else name
    forwarded = world.status(leader) if name == given and _reach(world, leader) is Reachability.OK else None
    return replace(observation_of(address, status, forwarded), source=source)
