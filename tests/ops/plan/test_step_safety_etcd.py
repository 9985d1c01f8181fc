"""Verdicts on etcd plans match a table of etcd's behavior, and real servers confirm the table."""

import shutil
from collections.abc import Sequence
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Final

import pytest

from raftsim.ops.plan.assessment import Assessment, assess
from raftsim.ops.plan.plan import Plan
from tests.ops.plan.etcd_cluster import EtcdCluster, Refused
from tests.ops.plan.plans import plan

SURVIVES: Final = "always tolerates a failure"
AT_RISK: Final = "no fault tolerance"
STOPS: Final = "writes stop"
REFUSED: Final = "etcd refuses the step"
ELECTION_S: Final = 1.0


@dataclass(frozen=True)
class Maintenance:
    """`reality`: the first problem that etcd 3.4 has, and the step after which it has it.

    `spare`: how many servers may die at the end. `down`: dead before the first step. `lost_zone`: a zone whose loss
    after the last step stops writes.
    """

    servers: int
    do: str
    reality: tuple[str, int]
    spare: int = 0
    down: str = ""
    lost_zone: str = ""

    @property
    def zone_of(self) -> dict[str, str]:
        return {f"n{number + 1}": zone for number, zone in enumerate(("eu", "eu", "us", "us", "asia"))}

    @property
    def plan(self) -> Plan:
        names = [f"n{number}" for number in range(1, self.servers + 1)]
        zones = self.zone_of if self.lost_zone else {}
        nodes = [
            {"id": name, **({"zone": zones[name]} if zones else {}), **({"up": False} if name == self.down else {})}
            for name in names
        ]
        cluster = {
            "product": "etcd",
            "version": "3.4.23",
            "raft_protocol": 3,
            "leader": "n1",
            "election": ["1s", "2s"],
            "nodes": nodes,
        }
        return plan({"name": "etcd", "cluster": cluster, "settings": {"fast_failover": False}}, self.do)


MAINTENANCES: Final = {
    "restart three members one by one": Maintenance(3, "restart n1 n2 n3", (AT_RISK, 1), 1),
    "stop two of three": Maintenance(3, "stop n2 n3", (STOPS, 1)),
    "stop two of five": Maintenance(5, "stop n4; stop n5", (AT_RISK, 2)),
    "replace: a learner first": Maintenance(3, "add n4; promote n4; leave n3", (SURVIVES, 0), 1),
    "replace: remove the old one first": Maintenance(3, "leave n3; add n4; promote n4", (AT_RISK, 1), 1),
    "five to three: remove, then stop": Maintenance(5, "remove n5; stop n5; remove n4; stop n4", (SURVIVES, 0), 1),
    "five to three: stop both, then remove": Maintenance(5, "stop n4; stop n5; remove n4; remove n5", (AT_RISK, 2), 1),
    "three to five with learners": Maintenance(3, "add n4; promote n4; add n5; promote n5", (SURVIVES, 0), 2),
    "stop the leader": Maintenance(3, "stop n1", (AT_RISK, 1)),
    "addresses one by one": Maintenance(3, "readdress n1; readdress n2; readdress n3", (AT_RISK, 1), 1),
    "all addresses simultaneously": Maintenance(3, "readdress n1 n2 n3", (STOPS, 1)),
    "one stopped, then a zone of two is lost": Maintenance(5, "stop n5", (SURVIVES, 0), 1, lost_zone="eu"),
    "add a voter and forget to start it": Maintenance(3, "add n4 voter", (AT_RISK, 1)),
    "two learners simultaneously": Maintenance(3, "add n4; add n5", (REFUSED, 2), 1),
    "restart a server while another is dead": Maintenance(5, "restart n2", (AT_RISK, 1), 1, down="n5"),
    "add a learner while a member is dead": Maintenance(5, "add n6", (REFUSED, 1), 1, down="n5"),
}


@cache
def assessed(name: str) -> Assessment:
    return assess(MAINTENANCES[name].plan, range(1), 1, lambda _: None)


def verdict(assessment: Assessment) -> tuple[str, int]:
    """The verdict of `raftsim plan` in the words of the table."""
    number = assessment.first_problem
    if number is None:
        return SURVIVES, 0
    problem = assessment.rows[number].problem
    assert problem is not None
    return (REFUSED if problem.refused else STOPS if problem.failure is None else AT_RISK), number


@pytest.mark.integration
@pytest.mark.parametrize("name", MAINTENANCES)
@pytest.mark.sampled(3)
def test_verdict_matches_known_etcd_behavior(name: str) -> None:
    maintenance, assessment = MAINTENANCES[name], assessed(name)
    assert verdict(assessment) == maintenance.reality
    last = [row for row in assessment.rows if row.problem is None or not row.problem.refused][-1]
    assert max(0, last.tolerance) == maintenance.spare
    zone = last.lost_zone and last.lost_zone.failure and last.lost_zone.failure.zone
    assert (zone or "") == maintenance.lost_zone


@pytest.mark.integration
def test_stopped_leader_transfers_leadership() -> None:
    assert assessed("stop the leader").rows[1].pause == pytest.approx((0, ELECTION_S), abs=0.1)


def reality(maintenance: Maintenance, cluster: EtcdCluster) -> tuple[str, int]:
    """The first problem of real servers. After each step one more of them dies, and starts again."""
    first = (SURVIVES, 0)
    for number, step in enumerate(maintenance.plan.steps, 1):
        try:
            cluster.take(step)
        except Refused:
            if (REFUSED, number) != maintenance.reality:
                raise  # its text is the answer of etcd
            return REFUSED, number
        if not cluster.writes():
            return (STOPS, number) if first[0] == SURVIVES else first
        if not survives(cluster, cluster.up[:1]) and first[0] == SURVIVES:
            first = AT_RISK, number
    return first


def survives(cluster: EtcdCluster, servers: Sequence[str]) -> bool:
    """Return whether writes continue after these servers are killed. Restarts them afterward."""
    for name in servers:
        cluster.kill(name)
    works = cluster.writes()
    for name in servers:
        cluster.start(name)
    cluster.settle()
    return works


@pytest.mark.products
@pytest.mark.soak
@pytest.mark.skipif(not (shutil.which("etcd") and shutil.which("etcdctl")), reason="etcd is not installed")
@pytest.mark.parametrize("name", MAINTENANCES)
def test_real_etcd_matches_known_behavior(name: str, tmp_path: Path) -> None:
    maintenance = MAINTENANCES[name]
    with EtcdCluster(tmp_path, maintenance.servers) as cluster:
        if maintenance.down:
            cluster.kill(maintenance.down)
        assert reality(maintenance, cluster) == maintenance.reality
        if maintenance.reality[0] != STOPS:
            assert survives(cluster, cluster.up[: maintenance.spare])
            assert not survives(cluster, cluster.up[: maintenance.spare + 1])
        if maintenance.lost_zone:
            assert not survives(
                cluster, [one for one in cluster.up if maintenance.zone_of[one] == maintenance.lost_zone]
            )
