"""A repair ends a clog in every world, and the messages that were held back arrive at once."""

import asyncio

import aiohttp
import pytest

from raftsim.scenario import Cluster
from raftsim.scenario.language.load import parse
from raftsim.scenario.runner import run_simulated
from raftsim.trace.active_faults import ActiveFaults
from raftsim.trace.events import FAULT

WORLDS = [
    pytest.param(Cluster.simulated, id="protocol"),
    pytest.param(lambda **head: Cluster.simulated(tier="agent", **head), id="agent"),
    pytest.param(lambda **head: Cluster.live(slack=6.0, **head), id="live", marks=pytest.mark.live),
]


@pytest.mark.parametrize("start", WORLDS)
def test_repair_delivers_the_held_messages(start):
    with start() as cluster:
        for repair in (cluster.heal, cluster.clear_faults):
            cluster.until({"converged": True})
            leader = cluster.wait_for_leader()
            follower = next(name for name in cluster.names if name != leader)
            cluster.link({"from": "all", "to": follower, "clog": "50m"})
            cluster.run("300ms")
            cluster.put(1, via=leader)
            repair(keep_clogs=True)
            cluster.run("300ms")
            assert cluster.status(follower)["commit_index"] < cluster.commit_index()
            repair()
            cluster.until({"converged": True})


def test_held_write_commits_without_being_sent_again():
    cluster = Cluster.simulated(cluster={"heartbeat": "1s", "election": ["5s", "10s"]})
    cluster.until({"converged": True}, within="1m")
    index = cluster.commit_index()
    cluster.link({"from": "leader", "to": "all", "clog": "1m"})
    assert cluster.write("a", "b", "50ms").kind == "unknown"
    cluster.heal()
    cluster.run("50ms")
    assert cluster.commit_index() == index + 1


@pytest.mark.parametrize("tier", ["protocol", "agent"])
def test_trace_shows_that_the_clog_ended(tier):
    steps = "[{link: {from: n1, to: all, clog: 1m}}, {run: 2s}, {heal: all}]"
    faults, counts = ActiveFaults(), []

    def observe(event):
        if event.kind == FAULT:
            faults.note(event.time, event.subject)
            counts.append(len(faults.unrepaired))

    run_simulated(parse(f"name: a\ntier: {tier}\nsteps: {steps}", "a.yaml"), 1, lambda _: None, [observe])
    assert counts[-4:] == [1, 2, 1, 0]


async def test_heal_ends_a_clog_of_the_client(virtual_cluster):
    end_s = virtual_cluster.now + 60
    virtual_cluster.inject("clog", "client", clog="1m")
    asyncio.get_running_loop().call_later(1, virtual_cluster.heal)
    async with aiohttp.request("GET", f"{virtual_cluster.address}/v1/status/leader"):
        assert virtual_cluster.now < end_s - 50
