"""A live agent with data from an earlier cluster never joins a new cluster on the same addresses."""

import shutil
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from tests.agent.processes import raftsim
from tests.agent.rebuilds import INITIAL, WAYS, Site, rebuild_with_stale_n3
from tests.polling import wait_until

pytestmark = pytest.mark.live

CAUSE = "data from an earlier cluster"


@pytest.fixture(
    params=[pytest.param(way, marks=() if way == "seed address" else pytest.mark.integration) for way in WAYS]
)
def site(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Site]:
    with ExitStack() as stack:
        site = Site(tmp_path, request.param, stack)
        site.start(*INITIAL)
        yield site


def test_stale_server_is_rejected_until_its_data_is_removed(site: Site) -> None:
    rebuild_with_stale_n3(site)
    assert site.read(3) is None
    assert site.read(1) == "new"
    for number in INITIAL:
        assert "move its data directory aside" in site.agents[number].wait_for(CAUSE)
    rejections = [line for line in site.agents[2].lines if "raftsim.rpc" in line and CAUSE in line]
    assert len(rejections) == 1, "retries aren't logged"
    for number in (1, 3):
        why = raftsim("why", f"-address=http://{site.machines.http[number - 1]}")
        assert "Healthy" not in why.stdout
        assert CAUSE in " ".join(why.stdout.split())

    site.kill(3)
    site.erase(3)
    site.start(3)
    wait_until(lambda: site.read(3) == "new")


def test_deleting_only_the_raft_directories_also_gives_a_new_id(site: Site) -> None:
    earlier_id = site.cluster_id(*INITIAL)
    site.kill(*INITIAL)
    for number in INITIAL:
        shutil.rmtree(site.data_dir(number) / "server" / "raft")
    site.start(*INITIAL)
    assert site.cluster_id(*INITIAL) != earlier_id


@pytest.mark.integration
@pytest.mark.parametrize("survivor", [3, 4], ids=["initial server", "added server"])
@pytest.mark.sampled(3)
def test_why_suggests_recovering_from_the_last_survivor(site: Site, survivor: int) -> None:
    earlier_id = site.cluster_id(*INITIAL)
    site.start(4)
    site.write("old")
    site.kill(*INITIAL, 4)
    emptied = [number for number in INITIAL if number != survivor]
    site.erase(*emptied)
    site.start(survivor)
    for number in emptied:
        site.start(number)
        site.agents[number].wait_for(f"found cluster {earlier_id!r}")
    assert site.read(1) is None
    assert not any(site.status(number)["leader"] for number in site.agents)
    why = raftsim("why", *(f"-address=http://{site.machines.http[number - 1]}" for number in site.agents))
    assert "peers.json" in why.stdout
