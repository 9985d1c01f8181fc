"""A simulated restore knows whether its snapshot is from the current history."""

import pytest

from raftsim.machine.variable_commands import acquire_command, release_command
from raftsim.scenario import Cluster


@pytest.mark.parametrize(("recovered", "result"), [(False, "ok"), (True, "locked")])
def test_restore_keeps_the_lock_holder_only_in_the_same_history(recovered: bool, result: str) -> None:
    c = Cluster.simulated(1, cluster={"nodes": 1})
    c.until({"converged": True})
    c.command(acquire_command("default", "job", None, 0, "first", 60 * 10**9, 0))
    c.save("backup")
    c.command(release_command("default", "job", 0, "first"))
    if recovered:
        c.crash("n1")
        c.peers_json({"node": "n1", "voters": ["n1"]})
        c.restart("n1")
        c.until({"leader": "one"})
    c.command(acquire_command("default", "job", None, 0, "second", 60 * 10**9, 0))
    c.restore("backup")
    assert c.command(release_command("default", "job", 0, "second")).value["result"] == result
