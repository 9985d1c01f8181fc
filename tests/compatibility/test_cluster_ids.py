"""Clusters keep their ID through an upgrade, and servers with and without unique IDs can bootstrap together."""

from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from raftsim.raft.config import Server
from raftsim.server.cluster_id import legacy_cluster_id
from tests.agent.rebuilds import INITIAL, WAYS, Site, rebuild_with_stale_n3
from tests.compatibility.test_rolling_upgrade import source_of
from tests.polling import wait_until

pytestmark = [pytest.mark.upgrade, pytest.mark.live]

LAST_WITH_ADDRESS_IDS = "71616699"


@pytest.fixture(scope="module")
def old(tmp_path_factory: pytest.TempPathFactory) -> Path:
    source = source_of(LAST_WITH_ADDRESS_IDS, tmp_path_factory.mktemp("old"))
    # With the optional uvloop, that release crashes if a joining server disconnects before its join commits.
    (source / "sitecustomize.py").write_text('import sys\nsys.modules["uvloop"] = None\n')
    return source


@pytest.fixture(params=WAYS)
def site(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Site]:
    with ExitStack() as stack:
        yield Site(tmp_path, request.param, stack)


def legacy_id(site: Site) -> str:
    return legacy_cluster_id(Server(address, address) for address in site.machines.rpc[:3])


def test_existing_cluster_keeps_its_id_through_an_upgrade_and_a_wipe(site: Site, old: Path) -> None:
    site.start(*INITIAL, source=old)
    assert site.cluster_id(*INITIAL) == legacy_id(site)
    for number in INITIAL:
        site.write(f"before n{number}")
        site.kill(number)
        if number == 1:
            site.erase(number)
        site.start(number)
        wait_until(lambda number=number: site.read(number) == f"before n{number}")
        wait_until(lambda number=number: site.status(number)["why"]["memory"] is None)
    assert site.cluster_id(*INITIAL) == legacy_id(site)


@pytest.mark.parametrize("old_numbers", [(1,), (2, 3)], ids=["one old server", "two old servers"])
def test_mixed_bootstrap_uses_the_legacy_id(site: Site, old: Path, old_numbers: tuple[int, ...]) -> None:
    site.start(*(number for number in INITIAL if number not in old_numbers))
    site.start(*old_numbers, source=old)
    assert site.cluster_id(*INITIAL) == legacy_id(site)
    site.write("mixed")


def test_server_in_new_cluster_can_be_downgraded(site: Site, old: Path) -> None:
    site.start(*INITIAL)
    cluster_id = site.cluster_id(*INITIAL)
    site.kill(3)
    site.start(3, source=old)
    assert site.cluster_id(*INITIAL) == cluster_id
    site.write("downgraded")


def test_stale_data_from_earlier_release_is_rejected(site: Site, old: Path) -> None:
    site.start(*INITIAL, source=old)
    rebuild_with_stale_n3(site)
    site.agents[3].wait_for("data from an earlier cluster")
    assert site.status(3)["leader"] is None
