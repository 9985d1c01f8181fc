"""A follower catches up over a slow link without an election, and receives the missing data about once."""

from dataclasses import dataclass, replace
from itertools import count

import pytest

from tests.acceptance.netns.servers import Cluster, Server, wait_patiently
from tests.polling import TimedOut
from tests.prerequisites import not_applicable

SNAPSHOT = "snapshot"
LOG = "log"
VALUE_BYTES = 20_000
MAX_TRAFFIC_RATIO = 1.3  # allows for packet headers, heartbeats, and a few small writes

pytestmark = [
    pytest.mark.netns,
    pytest.mark.live,
    pytest.mark.linux,
    pytest.mark.parametrize("method", [SNAPSHOT, LOG]),
]


@dataclass(frozen=True, slots=True)
class Backlog:
    """The writes that a follower has missed, and the state before it starts to catch up."""

    leader: Server
    follower: Server
    method: str
    missing_bytes: int
    term: int
    received_before: int

    def traffic_ratio(self) -> float:
        return (self.follower.host.received_bytes() - self.received_before) / self.missing_bytes

    def is_applied(self) -> bool:
        return self.follower.has("last")

    def check_catch_up(self) -> None:
        try:
            wait_patiently(self.is_applied)
        except TimedOut as error:
            error.add_note(f"received {self.traffic_ratio():.2f} times the missing bytes")
            raise
        assert 1 <= self.traffic_ratio() <= MAX_TRAFFIC_RATIO
        assert (self.follower.status()["snapshot_index"] > 0) == (self.method == SNAPSHOT)
        status = self.leader.status()
        assert (status["role"], status["term"]) == ("leader", self.term)
        assert self.leader.voters() == 3


def fall_behind(leader: Server, follower: Server, method: str, missing_bytes: int) -> Backlog:
    """Kill the follower, and write data that it can only get by `method`."""
    follower.kill()
    for number in range(missing_bytes // VALUE_BYTES):
        assert leader.put(f"missed/{number}", VALUE_BYTES)
    if method == SNAPSHOT:
        discard_log(leader)
    assert leader.put("last")
    return Backlog(leader, follower, method, missing_bytes, leader.status()["term"], follower.host.received_bytes())


def discard_log(server: Server) -> None:
    """Make the server take one snapshot and keep no entries behind it."""
    defaults = server.status()["compaction"]
    assert server.request("PUT", "/v1/raftsim/compaction", {"snapshot_threshold_entries": 2, "trailing_entries": 0})
    assert server.put("trigger")
    wait_patiently(lambda: server.status()["snapshot_index"])
    assert server.request("PUT", "/v1/raftsim/compaction", defaults)


def write_until_applied(backlog: Backlog, size: int) -> None:
    """Write values until the follower has applied the backlog. Every write must succeed and reach the follower."""
    numbers = count()

    def write_and_check() -> bool:
        assert backlog.leader.put(f"concurrent/{next(numbers)}", size)
        return backlog.is_applied()

    wait_patiently(write_and_check)
    assert backlog.leader.put("after")
    wait_patiently(lambda: backlog.follower.has("after"))


def test_writes_resume_when_the_quorum_needs_a_slow_follower(lan_cluster: Cluster, method: str) -> None:
    leader, other, follower = lan_cluster.start()
    backlog = fall_behind(leader, follower, method, 3_000_000)
    other.kill()
    wait_patiently(lambda: leader.status()["role"] != "leader")
    follower.host.limit_downlink(4)
    follower.start()
    wait_patiently(lambda: leader.status()["role"] == "leader")
    term = leader.status()["term"]
    wait_patiently(lambda: leader.put("resumed"))
    replace(backlog, term=term).check_catch_up()


def test_catch_up_during_writes(lan_cluster: Cluster, method: str) -> None:
    leader, _, follower = lan_cluster.start()
    backlog = fall_behind(leader, follower, method, 4_000_000)
    follower.host.limit_downlink(4)
    follower.start()
    write_until_applied(backlog, 2000)
    backlog.check_catch_up()


def test_bandwidth_collapses_during_the_transfer(lan_cluster: Cluster, method: str) -> None:
    leader, _, follower = lan_cluster.start()
    backlog = fall_behind(leader, follower, method, 6_000_000)
    follower.host.limit_downlink(1, after_bytes=4_000_000)
    follower.start()
    backlog.check_catch_up()


def test_bandwidth_collapses_while_the_quorum_needs_the_follower(lan_cluster: Cluster, method: str) -> None:
    leader, other, follower = lan_cluster.start()
    backlog = fall_behind(leader, follower, method, 6_000_000)
    follower.host.limit_downlink(1, after_bytes=4_000_000)
    follower.start()
    wait_patiently(lambda: backlog.traffic_ratio() > 0.5)
    other.kill()
    backlog.check_catch_up()
    assert leader.put("after")


def test_both_followers_share_the_leaders_slow_uplink(lan_cluster: Cluster, method: str) -> None:
    leader, _, follower = lan_cluster.start()
    backlog = fall_behind(leader, follower, method, 2_000_000)
    leader.host.limit_uplink(2)
    follower.start()
    write_until_applied(backlog, 500)
    backlog.check_catch_up()


def test_transfer_resumes_after_a_connection_reset(lan_cluster: Cluster, method: str) -> None:
    """Starting over from the halfway point would exceed MAX_TRAFFIC_RATIO."""
    leader, _, follower = lan_cluster.start()
    backlog = fall_behind(leader, follower, method, 5_000_000)
    follower.host.limit_downlink(4)
    follower.start()
    wait_patiently(lambda: backlog.traffic_ratio() > 0.5)
    if not follower.host.reset_connections(leader.host):
        pytest.skip(not_applicable("the kernel can't reset connections without CONFIG_INET_DIAG_DESTROY"))
    backlog.check_catch_up()


def test_leader_reports_the_transfer(lan_cluster: Cluster, method: str) -> None:
    leader, _, follower = lan_cluster.start()
    backlog = fall_behind(leader, follower, method, 1_500_000)
    follower.host.limit_downlink(1)
    follower.start()
    leader.agents[-1].wait_for("is catching up")
    (transfer,) = leader.status()["why"]["transfers"]
    assert transfer["kind"] == method
    assert 0 < transfer["done_bytes"] < transfer["total_bytes"]
    backlog.check_catch_up()
    leader.agents[-1].wait_for("caught up after")
