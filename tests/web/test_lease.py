"""The lease that the web UI shows never outlasts the one that raft/leases.py computes."""

from pathlib import Path

import pytest

from raftsim import __version__
from raftsim.machine.variable_commands import put_command
from raftsim.raft import leases
from raftsim.raft.roles import LEARNER, REMOVE, VOTER
from raftsim.raft.settings import Settings
from raftsim.server.faults.link_model import NetworkModel
from raftsim.server.node_settings import NodeSettings
from raftsim.server.requests import ChangeMembership, Command, Query, TransferLeadership
from raftsim.sim.world import World
from raftsim.trace.file import Header, TraceWriter
from tests.web.node import page_output

pytestmark = pytest.mark.integration

SETTINGS = Settings(lease_reads=True, fast_failover=False)
BITS = 20  # precision of the binary search for the end of a lease


def remaining_lease_s(world: World, name: str) -> float:
    """The remaining time of this server's lease, by its own clock."""
    host = world.hosts[name]
    if host.node is None or host.node.raft.role != "leader":
        return 0.0
    raft, now = host.node.raft, host.clock.now()
    found, step = 0.0, SETTINGS.lease_s
    for _ in range(BITS):
        step /= 2
        found += step * leases.holds_lease(raft, now + found + step)
    return found


def test_displayed_lease_never_outlasts_actual_lease(tmp_path: Path) -> None:
    path = tmp_path / "leases.jsonl"
    real: dict[float, dict[str, float]] = {}
    limits = NodeSettings(snapshot_threshold_entries=5, trailing_entries=2)
    network = NetworkModel(loss=0.03, duplicate=0.05)
    servers = {f"n{number}": f"127.0.0.1:{4637 + 10 * number}" for number in (1, 2, 3)}
    with TraceWriter(str(path), Header("", "", 3, servers, __version__, lease_s=SETTINGS.lease_s)) as trace:
        world = World(3, seed=3, settings=SETTINGS, node_settings=limits, network=network, observers=[trace])

        def pass_time(for_s: float) -> None:
            end = world.now + for_s
            while world.now < end:
                world.step()
                if world.events % 7 == 0:
                    real[world.now] = {name: remaining_lease_s(world, name) for name in world.names}

        def leader() -> str:
            assert world.run_until(lambda: world.leader() is not None, within_s=20)
            return world.leader() or ""

        def change(op: str, name: str) -> None:
            world.submit(leader(), ChangeMembership(((op, world.ids[name], world.ids[name]),)))

        def write() -> None:
            for number in range(6):
                world.submit(leader(), Command(put_command("default", f"k{number}", {"a": "b"}, None, 0)))
                world.submit(leader(), Query(("get", "default", "k0")))

        for act in (
            lambda: None,
            write,
            lambda: world.set_clock(leader(), rate=0.9),
            lambda: world.isolate(leader()),
            world.heal,
            lambda: world.submit(leader(), TransferLeadership()),
            lambda: world.set_clock(leader(), rate=1.2, jump_s=0.2),
            lambda: world.wipe(next(name for name in world.names if name != leader())),
            write,
            lambda: [world.restart(name) for name in set(world.names) - set(world.alive)],  # type: ignore[func-returns-value]
            lambda: world.add("n4"),
            lambda: change(LEARNER, "n4"),
            lambda: change(VOTER, "n4"),
            lambda: change(REMOVE, "n4"),
            lambda: world.crash(leader()),
        ):
            act()
            pass_time(1.5)
        trace.end("pass", "")
    found = page_output("leases", path, *map(str, real))
    wanted = list(real.values())
    for time, drawn, lasts in zip(real, found, wanted, strict=True):
        for name, left_s in drawn.items():
            assert left_s <= lasts.get(name, 0) + 1e-5, (time, name)
    exact = [drawn == pytest.approx(lasts, abs=1e-5) for drawn, lasts in zip(found, wanted, strict=True)]
    assert sum(exact) > 0.98 * len(exact) > 200
