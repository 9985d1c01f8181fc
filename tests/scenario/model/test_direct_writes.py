"""`acked: present` covers every way that a scenario can write a variable."""

from collections.abc import Callable

import pytest

from raftsim.machine.variable_commands import acquire_command, put_command
from raftsim.scenario import Cluster, Ended
from raftsim.scenario.steps.run_report import DURABILITY, INVALID

Write = Callable[[Cluster], object]
PRESENT = {"acked": "present"}
WRITES: dict[str, Write] = {
    "write": lambda c: c.write("x", "2"),
    "command": lambda c: c.command(put_command("default", "x", {"value": "2"}, None, 0)),
    "operator": lambda c: c.operator({"put": "/v1/var/x", "send": {"Items": {"value": "2"}}}),
    "another item": lambda c: c.operator({"put": "/v1/var/x", "send": {"items": {"value": "1", "color": "red"}}}),
    "lock": lambda c: c.operator({"put": "/v1/var/x?lock-acquire", "send": {"Items": {"owner": "a"}}}),
    "delete": lambda c: c.operator({"delete": "/v1/var/x"}),
}
each_write = pytest.mark.parametrize("write", WRITES.values(), ids=WRITES)


@pytest.fixture
def c() -> Cluster:
    cluster = Cluster.simulated(1)
    cluster.until({"converged": True})
    return cluster


def assert_lost(c: Cluster, write: Write) -> None:
    """Write while one server is down, and then recover the cluster from that server."""
    c.until({"converged": True})
    c.crash("follower", as_="survivor")
    write(c)
    c.crash({"others": "survivor"})
    c.peers_json({"node": "survivor", "voters": ["survivor"]})
    c.restart("survivor")
    c.until({"leader": "one"})
    with pytest.raises(Ended, match="was lost") as ended:
        c.check(PRESENT)
    assert ended.value.failed_check == DURABILITY


@each_write
def test_lost_write_is_reported(c: Cluster, write: Write) -> None:
    c.put("x=1")
    assert_lost(c, write)


@each_write
def test_direct_write_is_verified_without_a_put(c: Cluster, write: Write) -> None:
    write(c)
    c.check(PRESENT)


@each_write
def test_write_replaces_a_put(c: Cluster, write: Write) -> None:
    c.put("x=1")
    write(c)
    c.check(PRESENT)


def test_put_replaces_a_write(c: Cluster) -> None:
    c.write("x", "1")
    assert_lost(c, lambda c: c.put("x=2"))


def test_write_replaces_a_restored_value(c: Cluster) -> None:
    c.write("x", "0")
    c.save("backup")
    c.write("x", "1")
    c.restore("backup")
    c.check(PRESENT)
    assert_lost(c, WRITES["write"])


@pytest.mark.parametrize(
    "acquire",
    [
        lambda c, path: c.operator({"put": f"/v1/var/{path}?lock-acquire", "send": {}}),
        lambda c, path: c.command(acquire_command("default", path, None, 0, "holder", 60 * 10**9, 0)),
    ],
    ids=["operator", "command"],
)
def test_lock_without_items_only_creates_a_variable(c: Cluster, acquire: Callable[[Cluster, str], object]) -> None:
    for path in ("kept", "x"):
        c.write(path, "1")
    WRITES["delete"](c)
    for path in ("kept", "x"):
        acquire(c, path)
        assert c.write(path, "2").value["result"] == "locked"
    c.check(PRESENT)
    c.get("x")
    assert (c.value("kept"), c.value("x")) == ("1", None)
    assert_lost(c, lambda c: acquire(c, "new"))


def test_rejected_writes_are_not_verified(c: Cluster) -> None:
    assert c.command(b"not a command").kind == "refused"
    c.operator({"put": "/v1/var/y?cas=9", "send": {"Items": {"value": "2"}}}, status=409)
    with pytest.raises(Ended, match="nothing to verify") as ended:
        c.check(PRESENT)
    assert ended.value.verdict == INVALID


def test_direct_write_does_not_renumber_put_keys(c: Cluster) -> None:
    c.write("x", "1")
    c.put(1)
    assert c.value("scenario/put-1/key-0") == "1-0"


@pytest.mark.live
def test_writes_to_live_servers_are_checked() -> None:
    with Cluster.live(1, slack=6.0, cluster={"nodes": 1}) as c:
        c.until({"leader": "one"})
        for name in ("write", "another item", "delete"):
            c.put("x=1")
            WRITES[name](c)
            c.check(PRESENT)
