"""An idle cluster is only healthy if its leader's probes show that a quorum can commit. No fault here is listed."""

from dataclasses import replace

import pytest

from raftsim.ops.why.diagnosis import Health, diagnose
from raftsim.ops.why.findings import Cause
from raftsim.ops.why.query_cluster import describe_cluster
from raftsim.ops.why.verdict import verdict_of
from raftsim.server.commit_probes import BURST
from raftsim.server.faults.link_model import NetworkModel
from raftsim.server.peer_messages import CommitProbe
from raftsim.server.requests import ReadStatus
from raftsim.sim.disk import BYTES, DiskModel
from raftsim.sim.world import World
from raftsim.trace.events import DELIVER
from tests.ops.why.simulated import diagnosed, survey_of

FOLLOWERS = ("n2", "n3")


def idle_cluster(**options) -> World:
    world = World(3, seed=1, disk=DiskModel(form=BYTES), **options)
    world.start_pings()
    world.run(3)
    assert world.leader() == "n1"
    return world


def slow_syncs(world: World, name: str) -> None:
    disk = world.hosts[name].disk
    disk.model = replace(disk.model, sync_min_s=20, sync_max_s=20)


def lose_packets(world: World, name: str) -> None:
    world.network.models[world.ids[name], world.ids["n1"]] = NetworkModel(loss=0.6)


FAULTS = {
    "slow sync": slow_syncs,
    "stall": lambda world, name: world.disk(name).stall(),
    "full disk": lambda world, name: world.disk(name).fill(0),
    "failing sync": lambda world, name: world.disk(name).fail("sync"),
    "packet loss": lose_packets,
}


@pytest.mark.parametrize("given", ["n1", "n2"])
def test_probes_confirm_an_idle_cluster_without_an_entry(given: str) -> None:
    world = idle_cluster()
    last_index = world.status("n1")["last_log_index"]
    verdict = verdict_of(diagnosed(world, given, "given", rounds=2))
    assert (verdict.headline, verdict.next) == ("Healthy: leader n1, 3/3 servers up, tolerates 1 failure", None)
    assert world.status("n1")["last_log_index"] == last_index


def test_probes_from_before_the_survey_are_no_evidence() -> None:
    world = idle_cluster()
    assert diagnosed(world, "n1", rounds=3).health is Health.HEALTHY
    world.run(2)
    survey = survey_of(world, "n1", rounds=1)
    later = replace(survey.rounds[0], observations=tuple(replace(one, at_s=1) for one in survey.rounds[0].observations))
    assert diagnose(replace(survey, rounds=(later,))).writable is None


@pytest.mark.parametrize("fault", FAULTS)
def test_one_unready_follower_costs_the_fault_tolerance(fault: str) -> None:
    world = idle_cluster()
    FAULTS[fault](world, "n2")
    diagnosis = diagnosed(world, "n1", "given")
    assert (diagnosis.health, diagnosis.writable, diagnosis.tolerance) == (Health.DEGRADED, True, 0)
    cause = Cause.NETWORK if fault == "packet loss" else Cause.DISK
    assert [(finding.cause, finding.servers) for finding in diagnosis.findings] == [(cause, (world.ids["n2"],))]
    assert "n2" in world.alive


@pytest.mark.parametrize("fault", FAULTS)
def test_unready_quorum_is_never_healthy_or_safe(fault: str) -> None:
    world = idle_cluster()
    for name in FOLLOWERS:
        FAULTS[fault](world, name)
    survey = survey_of(world, "n1")
    for count in range(1, len(survey.rounds) + 1):
        assert not diagnose(replace(survey, rounds=survey.rounds[:count])).writable
    diagnosis = diagnose(survey)
    assert diagnosis.health is (Health.OUTAGE if fault in ("slow sync", "stall") else Health.DEGRADED)
    assert not any(server.up for server in describe_cluster(diagnosis).servers if not server.leader)


def test_stalled_leader_is_an_outage() -> None:
    world = idle_cluster()
    world.disk("n1").stall()
    assert diagnosed(world, "n1").writable is False


def test_earlier_release_gets_no_probes_and_is_named_in_the_headline() -> None:
    probed = []

    def note(event) -> None:
        if event.kind == DELIVER and isinstance(event.subject, CommitProbe):
            probed.append(event.node)

    world = idle_cluster(observers=[note])
    world.stop("n3")
    world.set_peer_protocol("n3", 10)
    world.restart("n3")
    world.run(2)
    assert not probed
    headline = verdict_of(diagnosed(world, "n3")).headline
    assert headline.startswith("Healthy")
    assert headline.endswith("(not checked on n3: idle disks, packet loss)")
    assert set(probed) == {"n1", "n2"}

    probed.clear()
    for _ in range(50):
        world.submit("n1", ReadStatus(probe=True))
    world.run(0.2)
    assert probed.count("n2") <= BURST
