"""Rebuild a cluster and restore its backup, as in docs/how-to/back-up-and-restore.md."""

import json
from pathlib import Path

from tests.acceptance.procedures.deployment import Deployment
from tests.acceptance.procedures.writers import Writers
from tests.agent.processes import raftsim
from tests.polling import wait_until


def save_backup(deployment: Deployment, writers: Writers, archive: Path) -> set[str]:
    """Save a snapshot, and return the variables in it."""
    earlier_writes = writers.acknowledged().keys()
    wait_until(lambda: deployment.run("operator", "snapshot", "save", str(archive)))
    state = json.loads(raftsim("operator", "snapshot", "state", str(archive)).stdout)
    archived = {variable["Path"] for variable in state["Variables"]}
    assert earlier_writes <= archived
    return archived


def rebuild(deployment: Deployment, writers: Writers) -> None:
    """Wipe every server and bootstrap again."""
    old_history = deployment.status("n1")["history_id"]
    writers.wait_for_progress()
    deployment.wipe(*deployment.rpc)
    writers.expect_loss(writers.acknowledged())
    deployment.bootstrap()
    assert deployment.status("n1")["history_id"] != old_history


def restore(deployment: Deployment, writers: Writers, archive: Path, archived: set[str]) -> None:
    """Restore the backup, which deletes exactly the writes that the rebuilt cluster applied before the restore."""
    wait_until(lambda: deployment.run("operator", "snapshot", "restore", str(archive)))
    restored = wait_until(lambda: deployment.query("n1", f"/v1/var/{min(archived)}"))
    writers.wait_for_progress()  # every write from before the restore now has its response
    writers.expect_loss([path for path, index in writers.acknowledged().items() if index < restored["ModifyIndex"]])
    writers.expect_restored(archived)
