"""Servers from the last release without histories can be upgraded, and can't disturb a recovered cluster."""

from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from tests.acceptance.procedures import membership, recovery
from tests.acceptance.procedures.agent_deployment import AgentDeployment
from tests.acceptance.procedures.styles import INITIAL, STYLES
from tests.acceptance.procedures.writers import Writers, writing_to
from tests.compatibility.releases import source_of
from tests.polling import wait_until

pytestmark = [pytest.mark.upgrade, pytest.mark.live]

LAST_WITHOUT_HISTORIES = "26c18acb"
STYLE = STYLES["configured-cluster-id"]


@pytest.fixture(scope="module")
def old(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return source_of(LAST_WITHOUT_HISTORIES, tmp_path_factory.mktemp("old"))


@pytest.fixture
def deployment(old: Path, tmp_path: Path) -> Iterator[AgentDeployment]:
    """Three servers that run the earlier release, with a configured cluster ID."""
    with ExitStack() as stack:
        deployment = AgentDeployment(tmp_path, STYLE, stack)
        stack.callback(deployment.note_logs)
        deployment.sources = dict.fromkeys(INITIAL, old)
        deployment.bootstrap()
        assert not any("history_id" in deployment.status(name) for name in INITIAL)
        yield deployment


@pytest.fixture
def writers(deployment: AgentDeployment) -> Iterator[Writers]:
    with writing_to(list(deployment.rpc.values())) as writers:
        yield writers


def upgrade(deployment: AgentDeployment, name: str) -> None:
    deployment.kill(name)
    del deployment.sources[name]
    deployment.start(name)


def test_old_server_is_rejected_after_a_recovery(deployment: AgentDeployment, writers: Writers) -> None:
    replicated = writers.verify(deployment)
    deployment.kill(*INITIAL)
    on_disk = recovery.stored_paths(deployment, "n1")
    assert replicated <= on_disk
    writers.expect_loss(writers.acknowledged().keys() - on_disk)
    recovery.write_peers_json(deployment, voters=["n1"])
    upgrade(deployment, "n1")
    deployment.members = ["n1"]

    deployment.start("n3")
    with recovery.expect_no_linearizable_reads(deployment, "n3"):
        for name in ("n1", "n3"):
            wait_until(lambda name=name: "runs a release before 0.4.0" in deployment.log(name))
        writers.verify(deployment)
    assert deployment.peer_addresses() == [deployment.rpc["n1"]]

    deployment.wipe("n3")
    upgrade(deployment, "n3")
    deployment.add_voter("n3")
    writers.verify(deployment)


def test_configured_id_survives_an_upgrade_with_wiped_servers(deployment: AgentDeployment, writers: Writers) -> None:
    for name in INITIAL:
        writers.verify(deployment)
        upgrade(deployment, name)
        deployment.wait_for_members()
        if name == "n1":
            # One server of each release loses its disk while the cluster runs both releases.
            for wiped in ("n1", "n3"):
                membership.replace_disk(deployment, writers, wiped)
                deployment.wait_for_members()
                writers.verify(deployment)
    writers.write("new-after-upgrade")
    writers.verify(deployment)
    for name in INITIAL:
        status = deployment.status(name)
        assert status["cluster_id"] == status["history_id"] == STYLE.cluster_id
