"""Every procedure in the manual works with every bootstrap style, and loses only what the manual says it loses."""

from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from tests.acceptance.procedures import membership, recovery, restore
from tests.acceptance.procedures.agent_deployment import AgentDeployment
from tests.acceptance.procedures.deployment import Deployment
from tests.acceptance.procedures.local_deployment import LocalDeployment
from tests.acceptance.procedures.styles import INITIAL, STYLES
from tests.acceptance.procedures.transcript import note
from tests.acceptance.procedures.writers import Writers, writing_to

pytestmark = [pytest.mark.live, pytest.mark.timeout(600)]

LOCAL_PROTOCOLS = {"local-protocol-2": 2, "local-protocol-3": 3}

# Each procedure starts with the members that the previous one left.
PROCEDURES = (
    membership.grow,
    membership.remove_dead_peer,
    membership.remove_leader,
    membership.replace_server,
    membership.replace_disk,
    recovery.recover_from_one_survivor,
    recovery.recover_from_two_survivors,
    membership.move,
)

# The default and integration samples cover both protocols and both kinds of deployment. The other styles are `soak`.
SAMPLE_MARKS = {
    "complete-retry-join": (),
    "seed-address": pytest.mark.integration,
    "configured-cluster-id": pytest.mark.integration,
    "local-protocol-3": pytest.mark.integration,
}


@pytest.fixture(
    params=[pytest.param(name, marks=SAMPLE_MARKS.get(name, pytest.mark.soak)) for name in (*STYLES, *LOCAL_PROTOCOLS)]
)
def deployment(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Deployment]:
    with ExitStack() as stack:
        deployment: Deployment
        if request.param in STYLES:
            deployment = AgentDeployment(tmp_path, STYLES[request.param], stack)
        else:
            deployment = LocalDeployment(tmp_path, LOCAL_PROTOCOLS[request.param])
            stack.callback(deployment.destroy)
        yield deployment
        deployment.note_logs()


def check(deployment: Deployment, writers: Writers, *clients: str) -> None:
    """Check the members and the data, after a write from each of these clients and from the busy ones."""
    deployment.wait_for_members()
    writers.write(*clients)
    writers.verify(deployment)


@pytest.mark.sampled(2)
def test_procedures_lose_only_the_documented_writes(deployment: Deployment, tmp_path: Path) -> None:
    deployment.bootstrap()
    with writing_to([deployment.rpc[name] for name in INITIAL]) as writers:
        # These sessions start at low indexes, which the rebuilt cluster will use again.
        check(deployment, writers, "idle-until-rebuild", "idle-until-restore", "occasional")
        for procedure in PROCEDURES:
            note(f"=== {procedure.__name__}")
            procedure(deployment, writers)
            check(deployment, writers, f"new-after-{procedure.__name__}", "occasional")

        note("=== rebuild")
        archive = tmp_path / "backup.snap"
        archived = restore.save_backup(deployment, writers, archive)
        restore.rebuild(deployment, writers)
        # The manual says to keep clients away until the restore is complete. These clients get in anyway.
        check(deployment, writers, "new-after-rebuild", "idle-until-rebuild", "occasional")

        note("=== restore")
        restore.restore(deployment, writers, archive, archived)
        check(deployment, writers, "new-after-restore", "idle-until-restore", "idle-until-rebuild", "occasional")
