"""A search finds the bugs in a peer-removal script, and passes its correct version."""

import asyncio
from functools import partial

import pytest
import requests

from raftsim.testing import SimulationStalled, simulate
from tests.testing.virtual.prune import GaveUp, Pruner
from tests.testing.virtual.searches import summary_of


async def remove_dead_peer(cluster, bug=""):
    dead = cluster.kill("follower")
    await asyncio.sleep(2)
    alive = [name for name in cluster.names if name != dead]
    with requests.Session() as session:
        Pruner([cluster.http_address(name) for name in alive], session, bug).run()
    await cluster.settle()
    assert (await cluster.write("probe", "1")).ok
    assert list(cluster.configuration().voters) == alive


@pytest.mark.parametrize(
    ("bug", "error"),
    [
        ("reselects", AssertionError),
        ("any_500", AssertionError),
        ("own_view", AssertionError),
        ("not_found_fatal", GaveUp),
        ("no_timeout", SimulationStalled),
    ],
)
def test_single_fault_finds_bug(bug, error):
    with pytest.raises(error, match=r"Request \d, "):
        simulate(partial(remove_dead_peer, bug=bug), nodes=5, faults=1, limit_s=120)


def test_single_fault_finds_bug_that_only_nomad_exposes():
    with pytest.raises(AssertionError, match="isolate-as-leader"):
        simulate(partial(remove_dead_peer, bug="stale_confirm"), nodes=5, faults=1, product="nomad")


@pytest.mark.parametrize("product", [None, pytest.param("nomad", marks=pytest.mark.soak)])
@pytest.mark.parametrize("faults", [1, pytest.param(2, marks=[pytest.mark.soak, pytest.mark.timeout(3600)])])
def test_correct_script_passes(faults, product):
    summary = summary_of(remove_dead_peer, nodes=5, faults=faults, max_runs=10_000, product=product)
    assert summary.startswith("3 requests, ")
    assert "beyond the limit" not in summary
    assert "impossible" not in summary
