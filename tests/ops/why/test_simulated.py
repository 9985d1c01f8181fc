"""The verdict on a simulated cluster."""

import subprocess
import sys

from raftsim.faults.kinds.links import Isolate
from raftsim.ops.why.diagnosis import Health
from raftsim.ops.why.next_step import Kind
from raftsim.ops.why.simulated import SimulatedMonitor
from raftsim.ops.why.verdict import Verdict
from raftsim.server.faults.message_match import Match
from raftsim.server.requests import OK, RemovePeer
from raftsim.sim.disk import BYTES, DiskModel
from raftsim.sim.world import World
from tests.scenario.interactive.test_time_travel_without_ports import IMPORT, NOT_IN_A_BROWSER


def running(nodes: int = 3, **options) -> World:
    world = World(nodes, seed=1, disk=DiskModel(form=BYTES), **options)
    world.start_pings()
    world.run(3)
    assert world.leader() == "n1"
    return world


def verdict_on(world: World) -> Verdict:
    monitor = SimulatedMonitor(interval_s=0)
    assert monitor.latest() is None
    for _ in range(10):
        world.run(0.5)
        monitor.observe(world)
    return monitor.latest()


def test_watching_does_not_change_the_run() -> None:
    watched_events, other_events = [], []
    watched, other = running(observers=[watched_events.append]), running(observers=[other_events.append])
    for world in (watched, other):
        world.crash("n1")
    assert verdict_on(watched).next.servers == ["n1"]
    for _ in range(10):
        other.run(0.5)
    assert list(map(repr, watched_events)) == list(map(repr, other_events))


def test_every_fault_is_listed_and_cleared_first() -> None:
    world = running(5)
    world.faults.inject(Isolate("n5"))
    world.hold(Match(kinds={"install"}, dst={world.ids["n2"]}))
    world.set_clock("n3", rate=1.1)
    world.crash("n4")
    verdict = verdict_on(world)
    assert verdict.faults == ("n5 is isolated", "messages to n2 are held", "clock n3: rate 1.1")
    assert (verdict.health, verdict.next.kind, verdict.next.command) == (Health.DEGRADED, Kind.CLEAR_FAULTS, "")


def test_stalled_followers_are_an_outage() -> None:
    world = running()
    for name in ("n2", "n3"):
        world.disk(name).stall()
    assert verdict_on(world).health is Health.OUTAGE


def test_wiped_majority_needs_a_confirmed_recovery() -> None:
    world = running()
    for name in ("n2", "n3"):
        world.wipe(name)
        world.restart(name)
    verdict = verdict_on(world)
    assert (verdict.health, verdict.tolerance) == (Health.OUTAGE, None)
    assert (verdict.next.kind, verdict.next.servers) == (Kind.RECOVER, ["n1"])
    assert verdict.next.confirmation
    assert verdict.headline.startswith("No leader: quorum lost")


def test_stopped_cluster_starts_without_its_removed_server() -> None:
    world = running(4)
    assert world.request("n1", RemovePeer(id=world.ids["n2"])).kind == OK
    world.run(1)
    for name in world.names:
        world.stop(name)
    verdict = verdict_on(world)
    assert (verdict.headline, verdict.next.servers) == ("Stopped: no server is running", ["n1", "n3", "n4"])
    assert "n2" not in " ".join(verdict.problems)


def test_imports_are_available_in_a_browser() -> None:
    program = IMPORT.replace("print(", "import raftsim.ops.why.simulated\nprint(")
    imported = subprocess.run(
        [sys.executable, "-c", program], capture_output=True, text=True, check=True
    ).stdout.split()
    assert "raftsim.ops.why.verdict" in imported
    assert not NOT_IN_A_BROWSER.intersection(imported)
